#include <taskwire/detail/task_format/postponement.hpp>

#include <taskwire/detail/task_format/delay.hpp>

namespace taskwire::detail::task_format {

namespace {

using clock = std::chrono::system_clock;

/// The earliest start of a task that is published `now`.
std::optional<clock::time_point> begin_of(const task_start& start, clock::time_point now) {
    return start.delay ? now + *start.delay : start.at;
}

std::chrono::milliseconds time_between(clock::time_point now, clock::time_point then) {
    return std::chrono::ceil<std::chrono::milliseconds>(then - now);
}

} // namespace

postponement postpone(const task_start& start, clock::time_point now) {
    const auto begin = begin_of(start, now);
    if (!begin)
        return {};
    const auto since_1970 = std::chrono::ceil<std::chrono::milliseconds>(begin->time_since_epoch());
    postponement result{.not_before_ms = since_1970.count()};
    const delay_step first = next_delay_step(time_between(now, *begin));
    if (first.kind == delay_step_kind::retry_queue)
        result.retry_queue = first.time;
    if (start.delay)
        result.due_in = *start.delay - result.retry_queue.value_or(std::chrono::milliseconds{0});
    return result;
}

std::vector<std::chrono::milliseconds> needed_delay_queues(const task_start& start,
                                                           clock::time_point now) {
    std::vector<std::chrono::milliseconds> result;
    if (const auto begin = begin_of(start, now))
        for (const std::chrono::milliseconds each : delay_queue_times())
            if (each <= time_between(now, *begin))
                result.push_back(each);
    return result;
}

} // namespace taskwire::detail::task_format
