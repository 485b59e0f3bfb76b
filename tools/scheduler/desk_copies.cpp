// Tasks that leave as copies: those that have failed, and those that go back.
#include <scheduler/desk.hpp>

#include <functional>
#include <utility>

namespace taskwire::tools::scheduling {
namespace {

/// Until a task that goes back as a copy is requeued itself: a worker that ends must not wait for
/// long.
constexpr std::chrono::seconds return_time_max{5};

} // namespace

// --- failed tasks and their copies

void desk::fail(held_task& task) {
    const run_result& result = task.result;
    const std::uint64_t attempt = task.facts.identity.attempt;
    const ladder& rules = options_.retries;
    const ladder::step next =
        rules.decide({attempt, task.lost_runs, result.exit_status, result.may_succeed});
    order::copy copy{
        .to = order::copy_place::failed_queue, .lost_runs = task.lost_runs, .failure = result};
    switch (next.what) {
    case next_step::drop:
        tell(task, {.what = task_event::kind::dropped, .error = result.error});
        return finish(task, {task_fate::failed, result.wall_time});
    case next_step::stop:
        ask_for_end(task, "failed: " + result.error);
        return finish(task, {task_fate::handed_back});
    case next_step::retry:
        copy.to = order::copy_place::rung;
        copy.rung = next.delay;
        copy.retry_in = rules.spread(next.delay, std::hash<std::string>{}(task.facts.id));
        break;
    case next_step::keep:
        break;
    }
    enter(task, held_task::stage::copying);
    start_copy(task, copy);
}

void desk::fail_worn_out(held_task& task) {
    enter(task, held_task::stage::running);
    task.result = {.what = verdict::failed,
                   .error =
                       "crash: " + std::to_string(task.lost_runs) + " runs ended without a result"};
    fail(task);
}

void desk::start_copy(held_task& task, order::copy what, time_point tried_until,
                      time_point awaited_until) {
    what.task = task.number;
    task.copy = std::move(what);
    task.attempts = copy_attempts(tried_until, awaited_until);
    const bool is_failure = task.is == held_task::stage::copying;
    if (stopped_at_ && options_.hurries_copies && is_failure)
        task.attempts.shorten(now_ + copy_attempts::grace, now_ + copy_attempts::grace);
    if (!may_copy_) {
        task.attempts = {};
        return on_not_copied(task);
    }
    order_copy(task);
    watch(task);
}

void desk::order_copy(const held_task& task) {
    order::copy what = task.copy;
    if (const auto& note = task.facts.delay.note;
        note && what.to != order::copy_place::failed_queue)
        what.delay = note->after(what.rung);
    give(std::move(what));
}

void desk::copied(delivery_number number, copy_result how, time_point now) {
    now_ = now;
    held_task& task = tasks_.at(number);
    switch (how) {
    case copy_result::kept:
        task.attempts = {};
        on_copied(task);
        break;
    case copy_result::no_rung: // the same attempt goes on: it has no more time than it had
        task.copy.to = order::copy_place::failed_queue;
        task.copy.retry_in.reset();
        order_copy(task);
        break;
    case copy_result::forbidden:
        may_copy_ = false;
        task.attempts = {};
        if (task.is == held_task::stage::early)
            delay(task);
        end_copies();
        break;
    case copy_result::not_kept:
        task.attempts.on_failure(now);
        if (task.attempts.is_over(now) && task.is != held_task::stage::early) {
            task.attempts = {};
            on_not_copied(task);
        } else {
            watch(task);
        }
        break;
    }
    update();
}

void desk::on_copied(held_task& task) {
    const std::string& id = task.facts.id;
    const run_result& result = task.result;
    if (task.is == held_task::stage::returning)
        return end_return(task, true);
    if (task.is == held_task::stage::early) {
        tell(task, {.what = task_event::kind::delayed, .time = task.copy.rung});
        if (const auto by = std::exchange(task.settled_by, std::nullopt))
            settle(*by, order::settle::how::ack);
        return drop(task);
    }
    if (!task.copy.retry_in) {
        tell(task, {.what = task_event::kind::kept, .error = result.error});
        return finish(task, {task_fate::failed, result.wall_time});
    }
    const std::uint64_t attempt = task.facts.identity.attempt;
    tell(task, {.what = task_event::kind::retried,
                .error = result.error,
                .count = attempt + 1,
                .time = *task.copy.retry_in});
    if (options_.awaits_retries)
        expected_.add(id, attempt + 1, now_ + *task.copy.retry_in);
    // A task that has failed before, or asks for another time, says little about the command.
    const bool is_evidence = attempt == 1 && result.exit_status != status_try_later;
    finish(task, {task_fate::retried, result.wall_time, *task.copy.retry_in, is_evidence});
}

void desk::on_not_copied(held_task& task) {
    if (task.is == held_task::stage::returning)
        return end_return(task, false);
    if (!task.abandoned_as)
        tell(task, {.what = task_event::kind::not_kept, .error = task.result.error});
    finish(task, {task.abandoned_as.value_or(task_fate::handed_back)});
}

/// Gives back all whose copies are on their way.
void desk::end_copies() {
    for (const delivery_number number : find([](const held_task& each) {
             return each.is == held_task::stage::copying || each.is == held_task::stage::returning;
         })) {
        held_task& each = tasks_.at(number);
        if (each.attempts.is_under_way())
            give(order::drop_copy{number});
        each.attempts = {};
        on_not_copied(each);
    }
}

// --- tasks that go back

/// As a copy to the end of the queue: a requeue might count as a failed delivery.
void desk::give_back(held_task& task, std::optional<std::chrono::milliseconds> ran_for) {
    if (task.attempts.is_under_way())
        give(order::drop_copy{task.number});
    if (task.facts.is_again && !ran_for) // its copy must tell that it may have run
        ran_for.emplace(0);
    enter(task, held_task::stage::returning);
    start_copy(task, {.lost_runs = task.lost_runs, .ran_for = ran_for}, now_,
               now_ + return_time_max);
}

void desk::end_return(held_task& task, bool is_copied) {
    task.is_overtaken = task.is_overtaken && !is_copied; // the copy has the count
    if (task.is_leased()) {
        end_lease(task, is_copied ? aim::end : aim::leave);
        ++returned_count_;
    } else if (const auto by = std::exchange(task.settled_by, std::nullopt)) {
        ++unproven_returns_;
        settle(*by, is_copied ? order::settle::how::ack : order::settle::how::requeue,
               pending_ack{.is = pending_ack::purpose::returned});
    }
    drop(task);
}

} // namespace taskwire::tools::scheduling
