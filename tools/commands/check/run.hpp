#pragma once

#include <common/cli/option.hpp>
#include <common/cli/program.hpp>

#include <string>
#include <vector>

namespace taskwire::tools::checking {

/// True if `check` is followed by an address or by one of its own options. Any other `check` is the
/// name of a queue; a path is its command if it names a regular file.
bool is_meant(const std::vector<std::string>& arguments);

/// `taskwire check`: returns the exit status, or throws what `run_program` reports.
int run(const invocation& call);

/// The options with their defaults, for the manual.
command_table manual_table();

} // namespace taskwire::tools::checking
