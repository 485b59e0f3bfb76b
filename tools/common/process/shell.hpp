#pragma once

#include <cstddef>
#include <string>
#include <vector>

namespace taskwire::tools {

/// The shells that may run a line, the best first. Each is an argv that lacks only the line.
/// `stops_at_failure` adds errexit and pipefail.
std::vector<std::vector<std::string>> shell_candidates(bool stops_at_failure);

/// Runs each candidate with an empty line, and returns the first that exists and knows its options;
/// an empty argv if there is none.
std::vector<std::string> choose_shell(const std::vector<std::vector<std::string>>& candidates);

/// The position of each LINE of `sh -c LINE` in `argv`, also behind a wrapper such as `env`.
std::vector<std::size_t> find_shell_lines(const std::vector<std::string>& argv);

/// True if `argv` has a shell line whose `while read` takes its lines from stdin, and not from a
/// file or another program.
bool has_read_loop(const std::vector<std::string>& argv);

} // namespace taskwire::tools
