#pragma once

#include <common/cli/option.hpp>

namespace taskwire::tools::topology {

/// What the help of `taskwire topology` says besides the options.
command_help help_text();

} // namespace taskwire::tools::topology
