#pragma once

#include <common/cli/option.hpp>
#include <common/cli/program.hpp>

namespace taskwire::tools::admin {

/// `taskwire pause`: returns the exit status, or throws what `run_program` reports.
int run_pause(const invocation& call);

/// The options with their defaults, for the manual.
command_table pause_table();

/// `taskwire resume`: returns the exit status, or throws what `run_program` reports.
int run_resume(const invocation& call);

/// The options with their defaults, for the manual.
command_table resume_table();

} // namespace taskwire::tools::admin
