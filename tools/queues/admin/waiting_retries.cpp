#include <queues/admin/waiting_retries.hpp>

#include <common/task_format/format.hpp>
#include <queues/broker/related_queues.hpp>

#include <algorithm>
#include <chrono>

namespace taskwire::tools::admin {

bool is_waiting_retry(const delivery& task, const std::string& source) {
    return attempt_of(task.properties()) > 1 &&
           (is_timer_queue(source) ||
            delay_of(task, std::chrono::system_clock::now()).time.count() > 0);
}

std::vector<std::string> queues_with_retries(const stats::queue_status& status,
                                             const retry_delays& delays) {
    std::vector<std::string> queues;
    for (const auto& [name, count] : status.retry_queues)
        if (count > 0 && !is_lease_of(status.queue, name))
            queues.push_back(name);
    std::ranges::sort(queues, {}, time_of_retry_queue);
    std::vector<std::chrono::milliseconds> times = delays.times;
    for (const worker_report& each : status.workers)
        times.append_range(each.retry_delays);
    const bool is_served = !status.workers.empty() && status.is_paused != true;
    if (status.ready > 0U && !is_served && !std::ranges::all_of(times, is_round_delay))
        queues.insert(queues.begin(), status.queue);
    return queues;
}

} // namespace taskwire::tools::admin
