#include <topology/unused_rungs.hpp>

#include <broker/related_queues.hpp>
#include <task_format/format.hpp>

#include <algorithm>
#include <iterator>

namespace taskwire::tools::topology {

delays unused_times(const delays& retries, const delays& former) {
    delays candidates = round_delays();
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
