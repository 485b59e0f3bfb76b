#include <queues/broker/related_queues.hpp>

#include <common/task_format/roll_call.hpp>

#include <utility>

namespace taskwire::tools {

std::vector<std::chrono::milliseconds>
with_round_delays(std::vector<std::chrono::milliseconds> delays) {
    using namespace std::chrono_literals;
    delays.insert(delays.end(), {100ms, 200ms, 250ms, 500ms});
    for (const int count : {1, 2, 3, 4, 5, 6, 8, 10, 12, 15, 20, 25, 30, 40, 45, 90}) {
        delays.push_back(count * 1s);
        delays.push_back(count * 1min);
    }
    for (const int count : {1, 2, 3, 4, 5, 6, 8, 10, 12, 24, 48, 72, 168})
        delays.push_back(count * 1h);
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
         {failed_queue_of(""), schedule_queue_of(""), roll_call_queue_of(""), standby_queue_of("")})
        if (name.ends_with(suffix))
            return name.substr(0, name.size() - suffix.size());
    return {};
}

} // namespace taskwire::tools
