#pragma once

#include <chrono>
#include <vector>

namespace taskwire::tools {

/// The value of --retry: how long a failed task waits before each further attempt. Each time has
/// its own retry queue.
struct retry_delays {
    std::vector<std::chrono::milliseconds> times = {
        std::chrono::seconds{1}, std::chrono::seconds{10}, std::chrono::minutes{1},
        std::chrono::minutes{10}, std::chrono::hours{1}};
    bool repeats_last = false;
};

} // namespace taskwire::tools
