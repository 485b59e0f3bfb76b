#pragma once

#include <common/cli/option.hpp>
#include <common/cli/program.hpp>

namespace taskwire::tools::admin {

/// `taskwire purge`: returns the exit status, or throws what `run_program` reports.
int run_purge(const invocation& call);

/// The options with their defaults, for the manual.
command_table purge_table();

} // namespace taskwire::tools::admin
