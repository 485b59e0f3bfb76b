#pragma once

#include <common/cli/option.hpp>

namespace taskwire::tools::producer {

/// What the help of `taskwire producer` says besides the options.
command_help help_text();

} // namespace taskwire::tools::producer
