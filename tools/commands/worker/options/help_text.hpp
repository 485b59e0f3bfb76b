#pragma once

#include <common/cli/option.hpp>

namespace taskwire::tools::worker {

/// The help of `taskwire worker`, except for its options.
command_help help_text();

} // namespace taskwire::tools::worker
