#pragma once

#include <string>
#include <vector>

namespace taskwire::tools {

/// The files that argv[0] may mean, in the order of the PATH in `environment`.
std::vector<std::string> paths_of(const std::vector<std::string>& argv,
                                  const std::vector<std::string>& environment);

/// True if a system call that has failed so will fail again, because it is forbidden, or a folder
/// is missing or cannot be written; false if the system may only be short of something.
bool is_lasting(int error);

/// True if exec failed because of the command (missing, no permission, wrong architecture), which
/// would fail every task; false if this task (E2BIG: arguments too long) or a passing shortage may
/// be the cause.
bool is_program_missing(int error);

} // namespace taskwire::tools
