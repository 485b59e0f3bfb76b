// What the scheduler does with tasks that an operator cancels.
#include <commands/worker/scheduler/scheduler.hpp>

#include <common/task_format/format.hpp>

#include <utility>

namespace taskwire::tools::scheduling {

cancel_stage cancel_stage_of(const task& held) {
    if (held.facts.is_cancelled)
        return cancel_stage::ending;
    if (held.abandoned_as || held.is<state::postponing>() || held.is<state::returning>())
        return cancel_stage::leaving;
    if (const auto* attempt = std::get_if<state::completing>(&held.state))
        return attempt->end.outcome == task_outcome::retried ? cancel_stage::leaving
                                                             : cancel_stage::too_late;
    return cancel_stage::possible;
}

void scheduler::cancel_tasks(std::span<const delivery_number> numbers, time_point now) {
    now_ = now;
    for (const delivery_number number : numbers) {
        const auto found = tasks_.find(number);
        if (found == tasks_.end() || cancel_stage_of(found->second) != cancel_stage::possible)
            continue;
        task& selected = found->second;
        selected.facts.is_cancelled = true;
        const auto* const running = std::get_if<state::running>(&selected.state);
        if (running == nullptr)
            end_cancelled(selected, {});
        else if (!std::exchange(slots_[running->slot].is_terminated, true))
            actions_.push(action::terminate{running->slot});
    }
    update();
}

/// The task goes to the failed queue, whatever its run has reported and the retry policy says.
void scheduler::end_cancelled(task& cancelled, const run_result& run) {
    const run_result result{.status = run_status::failed,
                            .wall_time = run.wall_time,
                            .error = std::string(cancelled_error),
                            .stderr_tail = run.stderr_tail};
    // From now on, a stop or a lost claim treats the task like any other failed task.
    cancelled.is_counted = true;
    complete(
        cancelled, {task_outcome::failed, run.wall_time}, result,
        {{.to = destination::failed_queue, .failure = result, .ran_for = cancelled.ran_for(now_)}});
}

} // namespace taskwire::tools::scheduling
