#pragma once

#include <common/cli/option.hpp>

namespace taskwire::tools::bench {

/// What the help of `taskwire bench` says besides the options.
command_help help_text();

} // namespace taskwire::tools::bench
