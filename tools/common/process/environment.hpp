#pragma once

#include <string>
#include <vector>

namespace taskwire::tools {

/// The child's environment: `inherited` (ended by null, like environ) plus `additions`, which win.
/// Left out are the broker's URL and every other TASKWIRE_ variable, NOTIFY_SOCKET (a child must
/// not report for the service), and the variables of an outer worker's task.
std::vector<std::string> child_environment(const char* const* inherited,
                                           const std::vector<std::string>& additions);

} // namespace taskwire::tools
