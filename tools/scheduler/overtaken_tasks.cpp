#include <scheduler/overtaken_tasks.hpp>

#include <algorithm>
#include <utility>

namespace taskwire::tools::scheduling {

void overtaken_tasks::add(task_identity task, std::uint64_t lost_runs) {
    tasks_.push_back({std::move(task), lost_runs});
    if (tasks_.size() > count_max)
        tasks_.pop_front();
}

std::uint64_t overtaken_tasks::take(const task_identity& task, std::uint64_t noted) {
    const auto found = std::find_if(tasks_.begin(), tasks_.end(),
                                    [&](const entry& each) { return each.task == task; });
    if (found == tasks_.end())
        return 0;
    const std::uint64_t lost_runs = found->lost_runs;
    tasks_.erase(found);
    return lost_runs > noted ? lost_runs : 0;
}

} // namespace taskwire::tools::scheduling
