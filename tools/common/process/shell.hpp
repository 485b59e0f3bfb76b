#pragma once

#include <string>
#include <vector>

namespace taskwire::tools {

/// The shells that may run a line, the best first. Each is an argv that lacks only the line.
/// `stops_at_failure` adds errexit and pipefail.
std::vector<std::vector<std::string>> shell_candidates(bool stops_at_failure);

/// Runs each candidate with an empty line, and returns the first that exists and knows its options;
/// an empty argv if there is none.
std::vector<std::string> choose_shell(const std::vector<std::vector<std::string>>& candidates);

} // namespace taskwire::tools
