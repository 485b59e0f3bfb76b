#pragma once

#include <chrono>
#include <vector>

namespace taskwire::tools {

/// The value of --retry: how long a failed task waits before each further attempt.
struct retry_delays {
    std::vector<std::chrono::milliseconds> times = {
        std::chrono::seconds{1}, std::chrono::seconds{10}, std::chrono::minutes{1},
        std::chrono::minutes{10}, std::chrono::hours{1}};
    bool repeats_last = false;
};

/// The delays that get a retry queue of their own. AMQP cannot list queues, so a command finds all
/// waiting tasks by trying these. A retry with any other delay waits like a delayed task, in the
/// queues of delay_queue_times(). The list is short, because the broker logs an error for each
/// queue that is missing. docs/operating.md lists the delays.
std::vector<std::chrono::milliseconds> round_delays();
bool is_round_delay(std::chrono::milliseconds delay);

/// The delays of all retry queues that workers with these `delays` use, shortest first.
std::vector<std::chrono::milliseconds>
retry_queue_times(std::vector<std::chrono::milliseconds> delays);

} // namespace taskwire::tools
