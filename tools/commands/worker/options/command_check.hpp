#pragma once

#include <string>
#include <vector>

namespace taskwire::tools::worker {

/// Checks, without running it, that `command` names an executable file and that a script's
/// interpreter exists. `environment` supplies the PATH.
/// *Errors*: returns why exec is certain to fail; "" if it may succeed.
std::string check_executable(const std::vector<std::string>& command,
                             const std::vector<std::string>& environment);

} // namespace taskwire::tools::worker
