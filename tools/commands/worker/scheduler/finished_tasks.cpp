#include <commands/worker/scheduler/finished_tasks.hpp>

#include <algorithm>
#include <utility>

namespace taskwire::tools::scheduling {

void finished_tasks::add(task_identity task, clock::time_point now, bool may_be_settled) {
    tasks_.push_back({std::move(task), now, may_be_settled});
    if (tasks_.size() > count_max)
        tasks_.pop_front();
}

bool finished_tasks::take(const task_identity& task, clock::time_point now, bool is_again) {
    forget(now);
    const auto found = std::find_if(tasks_.begin(), tasks_.end(), [&](const entry& each) {
        return each.task == task && (is_again || !each.may_be_settled);
    });
    if (found == tasks_.end())
        return false;
    tasks_.erase(found);
    return true;
}

bool finished_tasks::has_any(std::size_t queue, clock::time_point now) {
    forget(now);
    return std::ranges::any_of(tasks_,
                               [queue](const entry& each) { return each.task.queue == queue; });
}

void finished_tasks::forget(clock::time_point now) {
    while (!tasks_.empty() && now - std::max(tasks_.front().added_at, reconnected_at_) > time_max_)
        tasks_.pop_front();
}

} // namespace taskwire::tools::scheduling
