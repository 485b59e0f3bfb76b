#include <scheduler/desk.hpp>

#include <algorithm>

namespace taskwire::tools::scheduling {

/// Before the broker takes back a task that it has waited for.
time_point desk::overdue_soon(const held_task& task) const {
    const bool is_taken = task.is != held_task::stage::returning;
    const bool may_be_late = is_taken && task.settled_by && !task.settled_by->is_told &&
                             task.lease == 0 && !is_broker_patient_ && options_.has_commands;
    return may_be_late ? task.settled_by->since + options_.ack_deadline * 4 / 5 : never;
}

time_point desk::due_of(const held_task& task) const {
    time_point due = never;
    switch (task.is) {
    case held_task::stage::early:
        due = task.attempts.next_at();
        if (!task.attempts.is_under_way()) // else it is awaited for a moment longer
            due = std::min({due, task.wakes_at, overdue_soon(task)});
        break;
    case held_task::stage::running:
        due = std::min(task.wakes_at, overdue_soon(task));
        break;
    case held_task::stage::copying:
        due = std::min(task.attempts.next_at(), overdue_soon(task));
        break;
    case held_task::stage::returning:
        due = task.attempts.next_at();
        break;
    case held_task::stage::waiting:
        due = overdue_soon(task);
        break;
    }
    return due;
}

bool desk::is_due(time_point when) {
    if (when > now_)
        out_.watch(when);
    return when <= now_;
}

void desk::on_deadline(time_point now) {
    now_ = now;
    out_.clear_deadline();
    for (const delivery_number number :
         find([&](const held_task& each) { return due_of(each) <= now; }))
        if (const auto found = tasks_.find(number); found != tasks_.end())
            wake(found->second);
    for (const delivery_number each : leases_.tasks())
        advance_lease(tasks_.at(each));
    leases_.retry_removals(now);
    update();
    for (const auto& [number, each] : tasks_)
        watch(each);
}

void desk::wake(held_task& task) {
    if (task.has_slot() && task.settled_by && overdue_soon(task) <= now_) {
        const bool has_begun = task.has_command() || task.is == held_task::stage::copying;
        return has_begun ? on_long_task(task, *task.settled_by)
                         : finish(task, {task_fate::handed_back}); // it cannot be started
    }
    const bool is_given_up = task.attempts.is_under_way() && task.attempts.is_over(now_);
    if (is_given_up)
        give(order::drop_copy{task.number});
    switch (task.is) {
    case held_task::stage::early:
        if (is_given_up)
            task.attempts = {};
        return overdue_soon(task) <= now_ ? give_back(task, {}) : delay(task); // no rung takes it
    case held_task::stage::running:
        task.wakes_at = never;
        if (task.result.died_of_stop)
            return fail(task);
        return run(task);
    case held_task::stage::copying:
    case held_task::stage::returning:
        if (task.attempts.is_over(now_)) {
            task.attempts = {};
            return on_not_copied(task);
        }
        task.attempts.begin_next();
        return order_copy(task);
    case held_task::stage::waiting: // the broker would count that as a lost run
        return give_back(task, {});
    }
}

} // namespace taskwire::tools::scheduling
