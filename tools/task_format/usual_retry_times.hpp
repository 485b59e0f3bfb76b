#pragma once

#include <chrono>
#include <vector>

namespace taskwire::tools {

/// Round delays, for finding the retry queues of an unknown --retry. The broker logs each question
/// about a missing queue as an error, so there are not many.
inline std::vector<std::chrono::milliseconds> usual_retry_times() {
    using namespace std::chrono_literals;
    std::vector<std::chrono::milliseconds> result{100ms, 200ms, 250ms, 500ms,
                                                  24h,   48h,   72h,   24h * 7};
    for (const int count : {1, 2, 3, 4, 5, 6, 8, 10, 12, 15, 20, 25, 30, 45, 60, 90}) {
        result.push_back(count * 1s);
        result.push_back(count * 1min);
    }
    for (const int count : {2, 3, 4, 5, 6, 8, 10, 12})
        result.push_back(count * 1h);
    return result;
}

} // namespace taskwire::tools
