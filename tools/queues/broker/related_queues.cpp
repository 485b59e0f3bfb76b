#include <queues/broker/related_queues.hpp>

#include <common/task_format/lease_markers.hpp>
#include <common/task_format/retry_delays.hpp>
#include <common/task_format/roll_call.hpp>

#include <utility>

namespace taskwire::tools {

std::vector<std::chrono::milliseconds>
with_round_delays(std::vector<std::chrono::milliseconds> delays) {
    delays.append_range(round_delays());
    return delays;
}

std::vector<std::string> retry_queues_of(const std::string& queue,
                                         std::vector<std::chrono::milliseconds> delays,
                                         const broker_facts& facts) {
    std::vector<std::string> result;
    for (const std::chrono::milliseconds time : with_delay_queue_times(std::move(delays))) {
        result.push_back(retry_queue_name(queue, time));
        if (facts.priorities_delay_expiry)
            result.push_back(retry_queue_name(queue, time, retry_priority::high));
    }
    return result;
}

bool is_timer_queue(std::string_view name) {
    constexpr std::size_t uuid_size = 36;
    const std::string_view stem = name.substr(0, name.rfind('.') + 1);
    const std::string_view last = name.substr(stem.size());
    if (stem.ends_with(".lease."))
        return last.size() == uuid_size;
    return (stem.ends_with(".retry.") || stem.ends_with(".retry.high.")) && !last.empty() &&
           last.find_first_not_of("0123456789") == std::string_view::npos;
}

std::string owner_of(const std::string& name) {
    if (is_timer_queue(name)) {
        const std::string stem = name.substr(0, name.rfind('.'));
        return stem.substr(0, stem.rfind(stem.ends_with(".lease") ? ".lease" : ".retry"));
    }
    for (const std::string& suffix :
         {failed_queue_of(""), marker_queue_of(""), schedule_queue_of(""), roll_call_queue_of(""),
          standby_queue_of("")})
        if (name.ends_with(suffix))
            return name.substr(0, name.size() - suffix.size());
    return {};
}

} // namespace taskwire::tools
