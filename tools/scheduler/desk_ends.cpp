#include <scheduler/desk.hpp>

#include <algorithm>
#include <utility>

namespace taskwire::tools::scheduling {

namespace {

/// Before a command that could not start is started again.
constexpr std::chrono::milliseconds run_pause_first{1'000};
constexpr std::chrono::milliseconds run_pause_last{30'000};
/// A service manager or a terminal stops its processes one after the other.
constexpr std::chrono::seconds stop_spread{1};

} // namespace

void desk::ended(delivery_number number, run_result how, time_point now) {
    now_ = now;
    if (!tasks_.contains(number))
        hold_passing();
    held_task& task = tasks_.at(number);
    if (task.leads_batch) {
        end_batch(task, how);
        return update();
    }
    task.run_of = 0;
    task.result = std::move(how);
    if (task.abandoned_as) {
        finish(task, {*task.abandoned_as});
        return update();
    }
    switch (task.result.what) {
    case verdict::done_then_drain:
        ask_for_end(task, "asked for it with " + task.result.error);
        [[fallthrough]];
    case verdict::done:
        finish(task, {task_fate::done, task.result.wall_time});
        break;
    case verdict::failed:
        task.result.died_of_stop ? await_stop(task) : fail(task);
        break;
    case verdict::stop_worker:
        // Drain first, then hand the task back: otherwise it would come back to us at once.
        tell({.what = task_event::kind::command_unusable, .error = task.result.error});
        begin_drain(false);
        [[fallthrough]];
    case verdict::not_now:
        task.begun_at.reset();
        finish(task, {task_fate::handed_back});
        break;
    case verdict::start_again:
        start_later(task);
        break;
    }
    update();
}

void desk::ask_for_end(const held_task& task, const std::string& why) {
    if (drain_ == drain_state::none)
        tell(task, {.what = task_event::kind::stop_asked, .error = why});
    begin_drain(false);
}

/// The system is short of a resource, which is not the task's fault. If the task were handed back,
/// the broker would deliver it here again at once.
void desk::start_later(held_task& task) {
    task.begun_at.reset();
    if (stopped_at_)
        return finish(task, {task_fate::handed_back});
    task.pause = std::clamp(task.pause * 2, run_pause_first, run_pause_last);
    task.wakes_at = now_ + task.pause;
    watch(task);
    tell(task,
         {.what = task_event::kind::not_started, .error = task.result.error, .time = task.pause});
}

/// If the signal that ended the command was also sent to the worker, the task has not failed.
void desk::await_stop(held_task& task) {
    if (!stopped_at_) {
        task.wakes_at = now_ + stop_spread;
        return watch(task);
    }
    if (now_ - *stopped_at_ > stop_spread)
        return fail(task);
    end_with_worker(task);
}

void desk::end_with_worker(held_task& task) {
    tell(task, {.what = task_event::kind::ended_with_worker, .error = task.result.error});
    finish(task, {task_fate::handed_back});
}

// --- the end of a run

/// Its command is terminated; a copy on its way is awaited for a moment.
void desk::abandon(held_task& task, task_fate as) {
    if (task.abandoned_as)
        return;
    task.abandoned_as = as;
    if (task.has_command()) {
        if (!std::exchange(tasks_.at(task.run_of).is_terminated, true))
            give(order::terminate{task.run_of});
        return;
    }
    if (!task.attempts.is_under_way())
        return finish(task, {as});
    task.attempts.shorten(now_, now_ + copy_attempts::grace);
    watch(task);
}

void desk::finish(held_task& task, task_end how) {
    if (slots_.tasks_in(task.slot) == 1) {
        const auto time = now_ - task.begun_at.value_or(now_);
        if (time < rota::run_time_min)
            channels_.charge(task.queue(), rota::run_time_min - time);
        channels_.pass_slot_on(task, now_);
    }
    slots_.leave(task.slot);
    if (const auto found = turns_.find(task.slot); found != turns_.end())
        std::erase(found->second, task.number);
    task.attempts = {};
    task.wakes_at = never;
    if (task.settled_by)
        end_lease(task, aim::end); // which does not hold it yet
    if (task.begun_at)
        heed(how);
    const finished_task what{task.facts.identity, task.facts.id};
    const std::optional<int> exit_status = task.result.exit_status;
    if (how.fate == task_fate::handed_back && task.bound_channel()) {
        give_back(task, task.ran_for(now_));
    } else if (how.fate <= task_fate::failed && task.settled_by) {
        settle(*task.settled_by, order::settle::how::ack,
               pending_ack{.task = what,
                           .lost_runs = task.settled_by->is_told ? task.lost_runs + 1 : 0});
        task.settled_by.reset();
        drop(task);
    } else {
        how.fate = end_unclaimed(task, how.fate);
    }
    tell(what, {.what = task_event::kind::over, .end = how, .exit_status = exit_status});
}

/// A success or a failure may open or close the breaker.
void desk::heed(const task_end& how) {
    if (how.fate == task_fate::done) {
        if (breaker_.is_open()) {
            tell({.what = task_event::kind::breaker_closed});
            channels_.on_breaker_closed();
        }
        return breaker_.on_success();
    }
    const bool has_failed = how.fate == task_fate::retried || how.fate == task_fate::failed;
    if (!(options_.counts_every_failure ? has_failed : how.is_evidence))
        return;
    if (breaker_.on_failure(now_))
        tell({.what = task_event::kind::breaker_opened, .count = options_.failure_count_max});
    if (breaker_.is_open() && takes_tasks())
        make_room(); // before the broker gets an ack, and delivers the next task
}

/// No delivery settles the task. Returns what becomes of it in the end.
task_fate desk::end_unclaimed(held_task& task, task_fate how) {
    const bool is_finished = how <= task_fate::failed;
    const finished_task what{task.facts.identity, task.facts.id};
    if (task.lease != 0) {
        if (is_finished && task.may_come_again && what.identity.is_certain())
            finished_.add(what.identity, now_);
        is_finished ? end_lease(task, aim::end, what) : end_lease(task, aim::leave);
        drop(task);
        return how;
    }
    drop(task);
    if (deleted_queues_.contains(what.identity.queue)) {
        if (options_.has_commands)
            tell(what, {.what = task_event::kind::queue_deleted, .count = is_finished});
        return is_finished ? how : task_fate::deleted;
    }
    return is_finished && remember(what) ? how : task_fate::redelivered;
}

void desk::settle(const claim& by, order::settle::how how, std::optional<pending_ack> awaited) {
    --channels_[by.channel].claim_count;
    if (awaited && awaited->is == pending_ack::purpose::finished && !options_.has_commands)
        awaited.reset();
    const bool is_answered = awaited && awaited->is != pending_ack::purpose::returned;
    const bool is_proven = awaited && awaited->is != pending_ack::purpose::finished;
    if (awaited)
        acks_.emplace(by.delivery, *std::move(awaited)).first->second.channel = by.channel;
    give(order::settle{by.delivery, how, is_answered, is_proven});
    if (!tasks_.contains(by.delivery))
        give(order::forget{by.delivery});
}

/// The task is done, but will be delivered again. True if the worker will recognize it.
bool desk::remember(const finished_task& task, bool may_be_settled) {
    const bool is_known = task.identity.is_certain() && takes_tasks();
    if (is_known)
        finished_.add(task.identity, now_, may_be_settled);
    tell(task,
         {.what = is_known ? task_event::kind::acknowledged_later : task_event::kind::runs_again});
    return is_known;
}

} // namespace taskwire::tools::scheduling
