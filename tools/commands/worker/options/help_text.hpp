#pragma once

#include <common/cli/option.hpp>

namespace taskwire::tools::worker {

/// What the help of `taskwire worker` says besides the options.
command_help help_text();

} // namespace taskwire::tools::worker
