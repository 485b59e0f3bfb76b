#pragma once

#include <common/cli/option.hpp>

namespace taskwire::tools::producer {

/// The help of `taskwire producer`, apart from the list of options.
command_help help_text();

} // namespace taskwire::tools::producer
