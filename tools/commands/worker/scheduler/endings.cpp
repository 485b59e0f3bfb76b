// The scheduler, from the outcome of a task through the outbox to its acknowledgement.
#include <commands/worker/scheduler/scheduler.hpp>

#include <algorithm>
#include <memory>
#include <utility>

namespace taskwire::tools::scheduling {

namespace {

/// A task has at most this many of its chained tasks (the tasks for the next queue) in the outbox
/// at a time.
constexpr std::size_t chained_window = 256;
/// The memory limit for the unconfirmed results of all tasks that have left their slots.
constexpr std::size_t unconfirmed_bytes_max = std::size_t{16} << 20U;
/// The approximate memory that a message in flight needs besides its body.
constexpr std::size_t message_overhead = 4096;
/// How long a task may await its confirms without a slot.
constexpr std::chrono::milliseconds unconfirmed_time_max{200};

} // namespace

// --- into the outbox

/// The task is acknowledged once the broker has confirmed `copies` and the task's results. Until
/// that moment the task counts towards the prefetch, so a broker that accepts nothing slows the
/// worker down.
void scheduler::complete(task& held_task, task_end end, run_result result,
                         std::vector<outgoing> copies) {
    state::completing attempt{held_task.slot(), end, std::move(result), !copies.empty()};
    if (const auto& output = attempt.result.output)
        attempt.bytes = output->bytes.size() + (output->next_tasks.size() + 1) * message_overhead;
    // A task has no slot here if it fails because its results were refused, or if it was cancelled
    // while it waited.
    attempt.is_stalled = !attempt.slot;
    if (may_leave_slot(held_task, attempt)) {
        leave_slot(held_task);
        attempt.slot.reset();
        attempt.stalls_at = now_ + unconfirmed_time_max;
    }
    enter(held_task, std::move(attempt));
    const bool is_hurried = drain_.is_aborted || (drain_.stopped_at && !options_.has_drain_timeout);
    publish(held_task, std::move(copies),
            is_hurried ? deadlines_after_stop() : outbox::deadlines{});
}

/// With a prefetch, a finished task may free its slot before its results are confirmed. The task
/// keeps the slot if the next task's results could overtake this task's chained tasks. The task
/// also keeps the slot if this or a later delivery may have crashed a worker, because the next
/// crash must then be traced to the right task; see crash_evidence.
bool scheduler::may_leave_slot(const task& held_task, const state::completing& attempt) const {
    const auto& output = attempt.result.output;
    return options_.prefetches() && attempt.end.outcome == task_outcome::done && output &&
           output->next_tasks.size() <= chained_window && held_task.number > last_redelivery_ &&
           unconfirmed_.bytes + attempt.bytes <= unconfirmed_bytes_max &&
           !is_single_active(queues_[held_task.queue()].access);
}

/// A task whose results are refused or held up occupies a slot again. Otherwise the worker would
/// run all prefetched tasks, and after a stop they would all run again.
void scheduler::stall(task& held_task) {
    auto* const attempt = std::get_if<state::completing>(&held_task.state);
    if (attempt == nullptr || std::exchange(attempt->stalls_at, never) == never)
        return;
    attempt->is_stalled = true;
    ++unconfirmed_.stalled_count;
}

outbox::deadlines scheduler::deadlines_after_stop() const {
    return {now_ + stop_grace, now_ + stop_grace, stop_grace};
}

/// Hands the task back as a copy at the end of its queue, because a requeue can count as a failed
/// delivery.
void scheduler::hand_back(task& held_task, std::optional<std::chrono::milliseconds> ran_for) {
    if (held_task.facts.is_again && !ran_for) // the copy must show that the task may have run
        ran_for.emplace(0);
    enter(held_task, state::returning{});
    publish(held_task, {{.to = destination::work_queue, .ran_for = ran_for}},
            {now_, now_ + hand_back_time_max});
}

void scheduler::give_up(task& held_task) {
    held_task.is_counted ? finish(held_task, {task_outcome::handed_back})
                         : hand_back(held_task, {});
}

void scheduler::publish(task& held_task, std::vector<outgoing> messages,
                        outbox::deadlines time_limits) {
    const std::optional<delay_note>& note = held_task.facts.delay.note;
    for (outgoing& each : messages) {
        each.lost_runs = held_task.crashes.count;
        each.wants_reply = held_task.facts.wants_reply;
        if (each.to != destination::next_queue)
            each.address = each.result ? held_task.facts.reply_address : held_task.queue();
        if (note && !each.delay && each.to != destination::failed_queue)
            each.delay = note->after(each.retry_queue);
    }
    const auto* const attempt = std::get_if<state::completing>(&held_task.state);
    const bool has_freed_slot = attempt != nullptr && attempt->stalls_at != never;
    if (const auto result =
            outbox_.put(held_task.number, std::move(messages), time_limits, has_freed_slot))
        on_outbox_result(*result);
}

// --- out of the outbox

void scheduler::on_published(std::uint64_t number, publish_result result, time_point now) {
    now_ = now;
    if (result != publish_result::confirmed && outbox_.awaits(number))
        stall(tasks_.at(outbox_.task_of(number)));
    for (const outbox::result& each : outbox_.on_published(number, result, now))
        on_outbox_result(each);
    update();
}

void scheduler::on_outbox_result(const outbox::result& result) {
    task& held_task = tasks_.at(result.task);
    if (held_task.is<state::completing>())
        on_completed(held_task, result);
    else if (held_task.is<state::postponing>())
        on_postponed(held_task, result.is_confirmed);
    else
        on_returned(held_task, result.is_confirmed);
}

void scheduler::on_completed(task& held_task, const outbox::result& result) {
    auto& attempt = std::get<state::completing>(held_task.state);
    const std::optional<int> exit_status = attempt.result.exit_status;
    if (result.is_refused && !held_task.abandoned_as)
        return on_result_refused(held_task, attempt, result.until);
    if (!result.is_confirmed) {
        if (!held_task.abandoned_as) {
            emit(held_task, {.kind = attempt.sends_results ? event_kind::result_not_sent
                                                           : event_kind::not_kept,
                             .error = attempt.result.error,
                             .exit_status = exit_status});
        }
        return finish(held_task, {held_task.abandoned_as.value_or(task_outcome::handed_back)},
                      exit_status);
    }
    if (!std::exchange(attempt.sends_results, true)) {
        if (result.is_redirected)
            attempt.end = {task_outcome::failed, attempt.end.wall_time};
        if (attempt.has_copy)
            on_copied(held_task, attempt);
        if (held_task.started_at && !held_task.facts.is_cancelled)
            count_for_breaker(held_task.queue(), attempt.end);
    }
    publish_results(held_task, attempt, result.until);
}

void scheduler::on_copied(task& held_task, const state::completing& attempt) {
    task_event event{.kind = event_kind::kept,
                     .error = attempt.result.error,
                     .exit_status = attempt.result.exit_status};
    if (attempt.end.outcome == task_outcome::retried) {
        event.kind = event_kind::retried;
        event.count = held_task.facts.identity.attempt + 1;
        event.time = attempt.end.retry_in;
    }
    emit(held_task, std::move(event));
}

/// Puts the next results into the outbox, or ends the task if there are none left.
void scheduler::publish_results(task& held_task, state::completing& attempt,
                                outbox::deadlines time_limits) {
    const std::size_t chained_count =
        attempt.result.output ? attempt.result.output->next_tasks.size() : 0;
    const std::size_t count = std::min(chained_count - attempt.chained_count, chained_window);
    const bool replies = held_task.facts.wants_reply &&
                         attempt.end.outcome != task_outcome::retried && !attempt.has_replied;
    if (count == 0 && !replies)
        return finish(held_task, attempt.end, attempt.result.exit_status);
    const auto result = std::make_shared<const run_result>(attempt.result);
    std::vector<outgoing> messages;
    while (messages.size() < count)
        messages.push_back(
            {.to = destination::next_queue, .result = result, .position = attempt.chained_count++});
    if (messages.empty()) {
        attempt.has_replied = true;
        messages.push_back({.to = destination::reply_queue, .result = result});
    }
    publish(held_task, std::move(messages), time_limits);
}

/// Handles a result that the broker has refused for good. A task that has succeeded fails instead,
/// so that it is kept in the failed queue. A task that has already failed sends its reply again
/// without the output, or gives up the reply if there was no output to leave out.
void scheduler::on_result_refused(task& held_task, state::completing& attempt,
                                  outbox::deadlines time_limits) {
    if (attempt.end.outcome == task_outcome::done) {
        const char* const refused =
            attempt.has_replied ? "the reply; it may exceed max_message_size, or its queue may be "
                                  "full or unavailable"
                                : "a task for the next queue; it may exceed max_message_size";
        return fail(held_task,
                    {.status = run_status::failed,
                     .wall_time = attempt.end.wall_time,
                     .error = std::string("unfit as a result: the broker refused ") + refused,
                     .stderr_tail = attempt.result.stderr_tail,
                     .may_succeed = false});
    }
    const auto output = std::exchange(attempt.result.output, nullptr);
    attempt.has_replied = !output || output->bytes.empty();
    publish_results(held_task, attempt, time_limits);
}

void scheduler::on_postponed(task& held_task, bool is_confirmed) {
    auto [timers, retry_queue] = std::get<state::postponing>(held_task.state);
    if (is_confirmed) {
        emit(held_task, {.kind = event_kind::delayed, .time = retry_queue});
        if (const auto task_claim = std::exchange(held_task.claim, std::nullopt))
            settle(*task_claim, false);
        return remove(held_task);
    }
    timers.postpone_at = now_ + timers.pause.next();
    enter(held_task, timers);
}

void scheduler::on_returned(task& held_task, bool is_confirmed) {
    // A requeue could drop this dead letter. So if its copy was not confirmed, the original runs
    // instead.
    if (!is_confirmed && held_task.facts.marks.needs_copy && held_task.claim && !drain_.is_on &&
        std::exchange(held_task.crashes.must_be_noted, false))
        return enter(held_task, state::waiting{now_});
    held_task.crashes.is_local =
        held_task.crashes.is_local && !is_confirmed; // a confirmed copy carries the count
    if (const auto task_claim = std::exchange(held_task.claim, std::nullopt))
        settle(*task_claim, !is_confirmed, return_ack{});
    end_lease(held_task, is_confirmed ? leases::aim::end : leases::aim::leave);
    remove(held_task);
}

// --- the acknowledgement

/// Ends a task that has had a slot. The task is acknowledged, handed back, or left to the broker.
void scheduler::finish(task& held_task, task_end end, std::optional<int> exit_status) {
    leave_slot(held_task);
    outbox_.remove(held_task.number);
    if (held_task.claim)
        end_lease(held_task, leases::aim::end); // the lease does not hold the task yet
    const task_name name = held_task.name();
    if (end.outcome == task_outcome::handed_back && held_task.is_held_by_broker()) {
        hand_back(held_task, held_task.ran_for(now_));
    } else if (const auto task_claim = held_task.claim;
               task_claim && scheduling::is_finished(end.outcome)) {
        held_task.claim.reset();
        const std::uint64_t crashes = task_claim->is_overdue ? held_task.crashes.count + 1 : 0;
        if (name.id.empty())
            settle(*task_claim, false);
        else
            settle(*task_claim, false, finished_ack{name, task_claim->from, crashes});
        remove(held_task);
    } else {
        end.outcome = finish_unclaimed(held_task, end.outcome);
    }
    emit(name, {.kind = event_kind::over, .end = end, .exit_status = exit_status});
}

/// Ends a task that has no delivery to acknowledge, and returns its actual outcome.
task_outcome scheduler::finish_unclaimed(task& held_task, task_outcome outcome) {
    const bool has_result = scheduling::is_finished(outcome);
    const task_name name = held_task.name();
    if (held_task.lease != 0) {
        if (has_result && leases_.has_original(held_task.lease) && name.identity.is_certain())
            history_.finished().add(name.identity, now_);
        has_result ? end_lease(held_task, leases::aim::end, name)
                   : end_lease(held_task, leases::aim::leave);
        remove(held_task);
        return outcome;
    }
    const bool is_queue_deleted = held_task.is_queue_deleted;
    remove(held_task);
    if (is_queue_deleted) {
        emit(name, {.kind = event_kind::queue_deleted, .count = has_result ? 1U : 0U});
        return has_result ? outcome : task_outcome::deleted;
    }
    return has_result && remember_finished(name) ? outcome : task_outcome::redelivered;
}

void scheduler::leave_slot(const task& held_task) {
    const std::optional<std::size_t> slot = held_task.slot();
    if (slot && slots_.leave(*slot))
        poller_.on_end(held_task.queue(), now_ - held_task.started_at.value_or(now_), now_);
}

void scheduler::settle(const claim& task_claim, bool requeues, std::optional<awaited_ack> awaited) {
    if (task_claim.from.consumer)
        consumers_.on_settling(*task_claim.from.consumer);
    poller_.on_settling(task_claim.from, now_);
    acks_.settle(task_claim.delivery, requeues, std::move(awaited));
    if (!tasks_.contains(task_claim.delivery)) // a redelivery that has replaced a lost claim
        acks_.forget(task_claim.delivery);
}

/// Records a task that is done, but will be delivered again. Returns true if the worker will
/// recognize the redelivery.
bool scheduler::remember_finished(const task_name& name, bool may_be_settled) {
    const bool is_known = name.identity.is_certain() && !drain_.is_on;
    if (is_known) {
        history_.finished().add(name.identity, now_, may_be_settled);
        unacknowledged_.push_back(name);
    }
    emit(name, {.kind = is_known ? event_kind::acknowledged_later : event_kind::runs_again});
    return is_known;
}

void scheduler::on_ack_sent(delivery_number delivery, bool is_sent, bool may_be_settled,
                            time_point now) {
    now_ = now;
    std::optional<awaited_ack> awaited = acks_.on_sent(delivery);
    if (!awaited)
        return;
    if (const auto* replaced = std::get_if<lease_ack>(&*awaited)) {
        on_original_acknowledged(replaced->lease, is_sent);
        return update();
    }
    auto& ack = std::get<finished_ack>(*awaited);
    if (is_sent)
        return history_.on_ack_sent(ack.from, std::move(ack.task.identity), now);
    if (remember_finished(ack.task, may_be_settled))
        return;
    emit(ack.task, {.kind = event_kind::ack_lost});
    // Record the consumer timeout as a crash here: if the broker closes a channel that has no
    // consumer, the failed acknowledgement is the only sign of the timeout.
    if (ack.lost_runs > 0)
        history_.record_crashes(ack.task.identity, ack.lost_runs);
}

void scheduler::on_ack_received(delivery_number delivery, bool is_certain, time_point now) {
    now_ = now;
    const std::optional<awaited_ack> ack = acks_.on_received(delivery);
    if (const auto* replaced = ack ? std::get_if<lease_ack>(&*ack) : nullptr)
        on_original_settled(replaced->lease, is_certain);
    update();
}

} // namespace taskwire::tools::scheduling
