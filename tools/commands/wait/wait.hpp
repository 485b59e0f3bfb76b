#pragma once

#include <common/cli/option.hpp>
#include <common/cli/program.hpp>

namespace taskwire::tools::admin {

/// `taskwire wait`: returns the exit status, or throws what `run_program` reports.
int run_wait(const invocation& call);

/// The options with their defaults, for the manual.
command_table wait_table();

} // namespace taskwire::tools::admin
