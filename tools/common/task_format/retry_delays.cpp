#include <common/task_format/retry_delays.hpp>

#include <common/task_format/format.hpp>

#include <algorithm>
#include <functional>
#include <utility>

namespace taskwire::tools {

std::vector<std::chrono::milliseconds> round_delays() {
    using namespace std::chrono_literals;
    std::vector<std::chrono::milliseconds> delays{100ms, 200ms, 250ms, 500ms};
    for (const int count : {1, 2, 3, 4, 5, 6, 8, 10, 12, 15, 20, 25, 30, 40, 45, 90}) {
        delays.push_back(count * 1s);
        delays.push_back(count * 1min);
    }
    for (const int count : {1, 2, 3, 4, 5, 6, 8, 10, 12, 24, 48, 72, 168})
        delays.push_back(count * 1h);
    return delays;
}

bool is_round_delay(std::chrono::milliseconds delay) {
    return std::ranges::contains(round_delays(), delay);
}

std::vector<std::chrono::milliseconds>
retry_queue_times(std::vector<std::chrono::milliseconds> delays) {
    std::erase_if(delays, std::not_fn(is_round_delay));
    return with_delay_queue_times(std::move(delays));
}

} // namespace taskwire::tools
