#include <topology/unused_rungs.hpp>

#include <task_format/delay.hpp>

#include <algorithm>
#include <iterator>

namespace taskwire::tools::topology {

namespace {

/// The broker logs each question for a missing queue as an error, so there are not many.
delays usual_times() {
    using namespace std::chrono_literals;
    delays result{100ms, 200ms, 250ms, 500ms, 24h, 48h, 72h, 24h * 7};
    for (const int count : {1, 2, 3, 4, 5, 6, 8, 10, 12, 15, 20, 25, 30, 45, 60, 90}) {
        result.push_back(count * 1s);
        result.push_back(count * 1min);
    }
    for (const int count : {2, 3, 4, 5, 6, 8, 10, 12})
        result.push_back(count * 1h);
    return result;
}

} // namespace

delays unused_times(const delays& retries, const delays& former) {
    delays candidates = usual_times();
    candidates.insert(candidates.end(), former.begin(), former.end());
    std::sort(candidates.begin(), candidates.end());
    candidates.erase(std::unique(candidates.begin(), candidates.end()), candidates.end());
    const delays used = with_delay_queue_times(retries);
    delays result;
    std::set_difference(candidates.begin(), candidates.end(), used.begin(), used.end(),
                        std::back_inserter(result));
    return result;
}

} // namespace taskwire::tools::topology
