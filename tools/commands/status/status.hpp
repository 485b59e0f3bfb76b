#pragma once

#include <common/cli/option.hpp>
#include <common/cli/program.hpp>

namespace taskwire::tools::admin {

/// `taskwire status`: returns the exit status, or throws what `run_program` reports.
int run_status(const invocation& call);

/// The options with their defaults, for the manual.
command_table status_table();

} // namespace taskwire::tools::admin
