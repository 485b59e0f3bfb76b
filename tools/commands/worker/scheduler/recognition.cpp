#include <commands/worker/scheduler/recognition.hpp>

#include <algorithm>

namespace taskwire::tools::scheduling {

recognition recognize(const task_identity& task, bool is_again, std::string_view lease,
                      const std::vector<running_task>& running, finished_tasks& finished,
                      finished_tasks::clock::time_point now) {
    const auto find = [&running](known_as what, const auto& is_it) {
        const auto found = std::find_if(running.begin(), running.end(), is_it);
        return found == running.end()
                   ? recognition{}
                   : recognition{what, static_cast<std::size_t>(found - running.begin())};
    };
    if (!lease.empty()) {
        const recognition copy = find(known_as::copy_of_lease, [lease](const running_task& each) {
            return each.lease == lease;
        });
        if (copy.what != known_as::nothing)
            return copy;
    }
    if (!task.is_certain())
        return {};
    if (finished.take(task, now, is_again))
        return {known_as::finished};
    if (!is_again)
        return {};
    return find(known_as::running, [&task](const running_task& each) {
        return each.may_come_again && each.identity == task;
    });
}

} // namespace taskwire::tools::scheduling
