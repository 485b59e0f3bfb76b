#include <scheduler/recognition.hpp>

#include <algorithm>
#include <utility>

namespace taskwire::tools::scheduling {

running_task describe_run(task_identity identity, bool has_delivery,
                          std::optional<std::string_view> lease, bool may_come_again) {
    running_task result{.identity = std::move(identity), .lease = lease.value_or("")};
    if (!has_delivery) {
        result.by = !lease           ? settler::nobody
                    : may_come_again ? settler::unproven_lease
                                     : settler::lease;
    }
    return result;
}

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
    const auto find_settled = [&](known_as what, settler by) {
        return find(what, [&task, by](const running_task& each) {
            return each.by == by && each.identity == task;
        });
    };
    const recognition replaced = find_settled(known_as::replaced_by_lease, settler::unproven_lease);
    return replaced.what != known_as::nothing ? replaced
                                              : find_settled(known_as::running, settler::nobody);
}

} // namespace taskwire::tools::scheduling
