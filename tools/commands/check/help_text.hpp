#pragma once

#include <common/cli/option.hpp>

namespace taskwire::tools::checking {

/// What the help of `taskwire check` says besides the options.
command_help help_text();

} // namespace taskwire::tools::checking
