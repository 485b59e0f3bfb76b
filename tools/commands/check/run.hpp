#pragma once

#include <common/cli/option.hpp>
#include <common/cli/program.hpp>

namespace taskwire::tools::checking {

/// `taskwire check`: returns the exit status, or throws what `run_program` reports.
int run(const invocation& call);

/// The options with their defaults, for the manual.
command_table manual_table();

} // namespace taskwire::tools::checking
