// The scheduler, from the end of a run to the outcome of its tasks.
#include <commands/worker/scheduler/scheduler.hpp>

#include <algorithm>
#include <functional>
#include <utility>

namespace taskwire::tools::scheduling {

namespace {

/// A service manager or a terminal signals processes one after another, so the worker and its
/// command can get the same signal up to this long apart.
constexpr std::chrono::seconds signal_spread{1};
constexpr std::chrono::seconds command_wait_max{10};

/// Makes `copy` a delayed task that starts after `delay`, for a delay that has no retry queue of
/// its own.
void postpone_copy(outgoing& copy, std::chrono::milliseconds delay) {
    copy.retry_queue = next_delay_step(std::max(delay, delay_queue_times().front())).time;
    copy.retry_in = std::clamp(delay, std::chrono::milliseconds{1}, copy.retry_queue);
    copy.delay = delay_note{delay}.after(copy.retry_queue);
    copy.starts_in = delay;
}

} // namespace

void scheduler::on_runs_ended(std::span<const std::size_t> slots, const run_result& result,
                              time_point now) {
    now_ = now;
    for (const std::size_t each : slots) {
        count_start(each);
        slots_[each].run.size() > 1 ? on_batch_ended(each, result) : on_run_ended(each, result);
    }
    update();
}

void scheduler::on_run_ended(std::size_t slot, const run_result& result) {
    task& held_task = tasks_.at(slots_[slot].run.front());
    if (held_task.abandoned_as)
        return finish(held_task, {*held_task.abandoned_as}, result.exit_status);
    if (held_task.facts.is_cancelled)
        return end_cancelled(held_task, result);
    switch (result.status) {
    case run_status::done_then_drain:
        ask_for_drain(held_task, "requested this with " + result.error, result.exit_status);
        [[fallthrough]];
    case run_status::done:
        return complete(held_task, {task_outcome::done, result.wall_time}, result, {});
    case run_status::failed:
        return result.died_of_stop ? on_signalled(held_task, slot, result)
                                   : fail(held_task, result);
    case run_status::await_command: {
        time_point& due_at = slots_[slot].command_due_at;
        due_at = std::min(due_at, now_ + command_wait_max);
        if (now_ < due_at)
            return restart_later(held_task, slot, result, due_at);
        [[fallthrough]];
    }
    case run_status::stop_worker:
        actions_.push(task_event{.kind = event_kind::command_unusable, .error = result.error});
        begin_drain(false);
        [[fallthrough]];
    case run_status::not_now:
        held_task.started_at.reset();
        return finish(held_task, {task_outcome::handed_back});
    case run_status::start_again:
        return restart_later(held_task, slot, result, never);
    }
}

/// A batch is acknowledged only if its command exits with status 0, because a command that exits
/// with a stop code may have read only a part of the batch. If the worker has terminated the run,
/// none of the tasks counts as done, whatever the command's status. After a failure, each task of
/// the batch runs again on its own.
void scheduler::on_batch_ended(std::size_t slot, const run_result& result) {
    const std::vector<delivery_number> members = slots_[slot].run;
    const bool is_terminated = slots_[slot].is_terminated;
    const bool asks_for_drain = result.status == run_status::done_then_drain && !is_terminated;
    const bool is_done = asks_for_drain ? result.exit_status == 0
                                        : result.status == run_status::done && !is_terminated;
    const task& first = tasks_.at(members.front());
    if (asks_for_drain) {
        ask_for_drain(first, "requested this with " + result.error, result.exit_status);
    } else if (!is_done && !is_terminated) {
        emit(first, {.kind = event_kind::batch_failed,
                     .error = result.error,
                     .count = members.size(),
                     .exit_status = result.exit_status});
    }
    auto time_left = result.wall_time;
    auto count_left = std::ssize(members);
    for (const delivery_number number : members) {
        task& each = tasks_.at(number);
        const auto time_share = time_left / count_left--;
        time_left -= time_share;
        each.facts.is_again = true;
        if (each.abandoned_as) {
            finish(each, {*each.abandoned_as, time_share});
        } else if (each.facts.is_cancelled) {
            end_cancelled(each, {.wall_time = time_share});
        } else if (is_done) {
            complete(each, {task_outcome::done, time_share}, {.exit_status = result.exit_status},
                     {});
        } else if (asks_for_drain && each.is_held_by_broker()) {
            finish(each, {task_outcome::handed_back});
        } else {
            leave_slot(each);
            enter(each, state::waiting{now_});
        }
    }
}

void scheduler::ask_for_drain(const task& held_task, const std::string& reason,
                              std::optional<int> exit_status) {
    if (!drain_.is_on)
        emit(held_task,
             {.kind = event_kind::stop_asked, .error = reason, .exit_status = exit_status});
    begin_drain(false);
}

/// Starts the run again after a pause. The task keeps its slot, because the broker would redeliver
/// a handed-back task at once.
void scheduler::restart_later(task& held_task, std::size_t slot, const run_result& result,
                              time_point latest) {
    held_task.started_at.reset();
    if (drain_.stopped_at)
        return finish(held_task, {task_outcome::handed_back});
    const time_point restart_at = std::min(now_ + slots_[slot].restart_pause.next(), latest);
    const auto pause = std::chrono::ceil<std::chrono::milliseconds>(restart_at - now_);
    enter(held_task, state::restarting{slot, restart_at});
    emit(held_task, {.kind = event_kind::not_started, .error = result.error, .time = pause});
}

/// If the signal that ended the run was meant for the worker, too, the task has not failed.
void scheduler::on_signalled(task& held_task, std::size_t slot, const run_result& result) {
    if (!drain_.stopped_at)
        return enter(held_task, state::signalled{slot, now_ + signal_spread, result});
    if (now_ - *drain_.stopped_at > signal_spread)
        return fail(held_task, result);
    end_with_worker(held_task, result);
}

void scheduler::end_with_worker(task& held_task, const run_result& result) {
    const std::optional<int> exit_status = result.exit_status;
    emit(
        held_task,
        {.kind = event_kind::ended_with_worker, .error = result.error, .exit_status = exit_status});
    finish(held_task, {task_outcome::handed_back}, exit_status);
}

void scheduler::fail(task& held_task, run_result result) {
    const retry_policy& policy = options_.retries;
    const std::uint64_t attempt = held_task.facts.identity.attempt;
    const retry_policy::decision next =
        policy.decide({attempt, held_task.crashes.count, result.exit_status, result.may_succeed});
    task_end end{task_outcome::failed, result.wall_time};
    outgoing copy{.to = destination::failed_queue, .failure = result};
    switch (next.action) {
    case failure_action::stop:
        ask_for_drain(held_task, "failed: " + result.error, result.exit_status);
        return finish(held_task, {task_outcome::handed_back}, result.exit_status);
    case failure_action::drop:
        emit(held_task, {.kind = event_kind::dropped,
                         .error = result.error,
                         .exit_status = result.exit_status});
        return complete(held_task, end, std::move(result), {});
    case failure_action::retry:
        end.outcome = task_outcome::retried;
        end.retry_in = policy.add_jitter(next.delay, std::hash<std::string>{}(held_task.facts.id));
        // A repeated failure, or a request to try later, is weak evidence that the command is
        // broken.
        end.points_at_command = attempt == 1 && result.exit_status != status_try_later;
        copy.to = destination::retry_queue;
        copy.retry_queue = next.delay;
        copy.retry_in = end.retry_in;
        if (result.requested_delay || !is_round_delay(next.delay)) {
            end.retry_in = result.requested_delay.value_or(end.retry_in);
            postpone_copy(copy, end.retry_in);
        }
        break;
    case failure_action::keep:
        break;
    }
    complete(held_task, end, std::move(result), {std::move(copy)});
}

void scheduler::count_for_breaker(std::size_t queue, const task_end& end) {
    breaker& failures = queues_[queue].failures;
    if (end.outcome == task_outcome::done) {
        if (failures.is_open())
            actions_.push(task_event{.kind = event_kind::breaker_closed, .queue = queue});
        return failures.on_success();
    }
    const bool counts = options_.counts_every_failure ? scheduling::is_finished(end.outcome)
                                                      : end.points_at_command;
    if (counts && failures.on_failure(now_)) {
        actions_.push(task_event{.kind = event_kind::breaker_opened,
                                 .count = options_.breaker_threshold,
                                 .queue = queue});
    }
}

} // namespace taskwire::tools::scheduling
