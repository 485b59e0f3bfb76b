#include <queues/browse/overtaking.hpp>

#include <common/task_format/task_parser.hpp>

#include <algorithm>

namespace taskwire::tools::browse {

int overtaking::effective_priority(const delivery& task) const {
    const auto priority = task.properties().priority;
    return priority ? int{*priority} : default_priority_;
}

void overtaking::on_task(const delivery& task) {
    constexpr std::chrono::seconds clock_tolerance{5};
    const int priority = effective_priority(task);
    const auto since = ready_since(task);
    const bool is_older = since && *since < std::chrono::floor<std::chrono::milliseconds>(
                                                started_at_ - clock_tolerance);
    if (!is_older || priority > lowest_priority_)
        ++possible_arrivals_[priority];
    lowest_priority_ = std::min(lowest_priority_, priority);
    highest_priority_ = std::max(highest_priority_, priority);
    ++task_count_;
    if (!since)
        return;
    const bool is_later = *since > std::chrono::floor<std::chrono::milliseconds>(started_at_);
    ++(is_later ? later_count_ : earlier_count_);
    if (is_later && task.properties().priority.value_or(0) > 0)
        ++later_with_priority_count_;
}

void overtaking::on_repeat(const delivery& task) {
    lowest_repeat_priority_ = std::min(lowest_repeat_priority_, effective_priority(task));
}

bool overtaking::is_urgent(int priority) const {
    return (priority < 0 ? default_priority_ : priority) >
           std::min(default_priority_, lowest_priority_);
}

bool overtaking::has_shortfall() const {
    return later_with_priority_count_ > 0 && lowest_priority_ > 0 &&
           task_count_ - later_with_priority_count_ < start_count_ &&
           task_count_ < shortfall_limit_;
}

bool overtaking::has_passed_end() const {
    if (has_shortfall())
        return false;
    const bool is_ordinary = has_one_priority() && later_count_ < task_count_;
    return !is_urgent(lowest_repeat_priority_) ||
           (is_ordinary && lowest_repeat_priority_ == lowest_priority_);
}

bool overtaking::may_hide_tasks() const {
    if (has_shortfall())
        return true;
    if (has_one_priority() && earlier_count_ >= start_count_)
        return false;
    std::uint64_t urgent_count = 0;
    for (const auto& [priority, count] : possible_arrivals_)
        urgent_count += is_urgent(priority) ? count : 0;
    return urgent_count > 0 && task_count_ - urgent_count < start_count_ && !has_passed_end();
}

} // namespace taskwire::tools::browse
