#pragma once

#include <common/cli/option.hpp>

namespace taskwire::tools::failed {

/// What the help of `taskwire failed` says besides the options.
command_help help_text();

} // namespace taskwire::tools::failed
