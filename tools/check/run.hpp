#pragma once

#include <cli/option.hpp>

#include <string>
#include <vector>

namespace taskwire::tools::checking {

/// True if `check` is followed by an address or by one of its own options. Any other `check` is the
/// name of a queue; a path is its command if it names a regular file.
bool is_meant(const std::vector<std::string>& arguments);

/// `taskwire-worker check`, with the arguments behind that word: returns the exit status, or throws
/// what `run_program` tells.
int run(const std::vector<std::string>& arguments);

/// The options with their defaults, for the manual.
command_table manual_table();

} // namespace taskwire::tools::checking
