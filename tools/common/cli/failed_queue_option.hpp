#pragma once

#include <string_view>

namespace taskwire::tools {

/// True for the values of --failed-queue that select a worker's action, and name no queue.
inline bool is_failure_action(std::string_view value) {
    return value == "drop" || value == "stop";
}

} // namespace taskwire::tools
