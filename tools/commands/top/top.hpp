#pragma once

#include <common/cli/option.hpp>
#include <common/cli/program.hpp>

namespace taskwire::tools::admin {

/// `taskwire top`: returns the exit status, or throws what `run_program` reports.
int run_top(const invocation& call);

/// The options with their defaults, for the manual.
command_table top_table();

} // namespace taskwire::tools::admin
