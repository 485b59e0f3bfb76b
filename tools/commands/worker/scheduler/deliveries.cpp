// The scheduler, from a delivery to the waiting state.
#include <commands/worker/scheduler/scheduler.hpp>

#include <algorithm>
#include <utility>

namespace taskwire::tools::scheduling {

delivery_number scheduler::on_delivery(const origin& source, task_facts facts, time_point now) {
    now_ = now;
    const delivery_number number = ++last_number_;
    const claim task_claim{.delivery = number,
                           .from = source,
                           .renew_at = now + options_.ack_deadline * 4 / 5,
                           .is_extendable = facts.extends_timeout};
    task& added = tasks_.try_emplace(tasks_.end(), number)->second;
    added.number = number;
    added.facts = std::move(facts);
    added.facts.identity.queue = source.queue;
    added.claim = task_claim;
    ++queues_[source.queue].delayed_count; // every task starts in state::delayed
    queues_[source.queue].splits.on_delivery(now);
    poller_.on_delivery(source, now);
    const std::optional<std::size_t> credit =
        source.consumer ? consumers_.on_delivery(*source.consumer) : unlimited;
    unacknowledged_.clear();
    history_.on_delivery(source, credit.value_or(0));
    const delay_left& time_left = added.facts.delay;
    if (!credit) { // the broker has ignored the prefetch
        added.claim.reset();
        settle(task_claim, true);
        remove(added);
    } else if (time_left.time.count() > 0 && !added.facts.is_cancelled) {
        ++delayed_count_;
        if (drain_.is_on) // the drain hands the task back to the same queue
            queues_[source.queue].search.on_miss(now);
        if (time_left.may_be_over()) // the task may already have started on another worker
            added.crashes.count = history_.count_crashes(source.queue, added.facts.marks);
        delay(added, {.due_at = now + time_left.time});
    } else {
        admit(added);
    }
    update();
    return number;
}

/// Sends a copy to the longest retry queue that returns the task in time. The task spends the last
/// second of its delay in the worker.
void scheduler::delay(task& held_task, state::delayed timers) {
    const auto time_left = std::chrono::ceil<std::chrono::milliseconds>(timers.due_at - now_);
    const delay_step next = held_task.facts.delay.next_step(time_left);
    if (next.kind == delay_step_kind::none)
        return admit(held_task);
    timers.postpone_at = never;
    if (next.kind == delay_step_kind::pause || drain_.is_on || outbox_.is_forbidden())
        return enter(held_task, timers);
    enter(held_task, state::postponing{timers, next.time});
    // The outbox tries only once, because a later try may need a shorter retry queue. The confirm
    // is awaited even after the task is due: otherwise a copy that a broker alarm holds up would
    // make the task run twice.
    publish(held_task, {{.to = destination::retry_queue, .retry_queue = next.time}},
            {.retry_until = now_});
}

/// Moves a task that is due to the waiting state, unless it is a known duplicate or is cancelled.
void scheduler::admit(task& held_task) {
    task_facts& facts = held_task.facts;
    enter(held_task, state::waiting{now_});
    // Mark later copies of the task as due, whatever another worker's clock says. A cancelled task
    // need not be due, and must keep its delay in case it is handed back.
    if (facts.delay.note && !facts.is_cancelled)
        facts.delay.note = delay_note{};
    if (!facts.lease.empty())
        leases_.remove(facts.lease, now_);
    if (settle_if_known(held_task))
        return;
    // A cancelled task goes to the failed queue, unless the worker is exiting and may not publish.
    // Such a worker would requeue the task, and could receive it again at once.
    if (facts.is_cancelled && !(drain_.returns_held_tasks && outbox_.is_forbidden()))
        return end_cancelled(held_task, {});
    held_task.crashes = history_.count_crashes(facts);
    if (held_task.may_have_crashed())
        last_redelivery_ = last_number_;
    const std::uint64_t crashes = held_task.crashes.count;
    redelivery_search& search = queues_[held_task.queue()].search;
    search.on_miss(now_);
    if (search.is_fetching())
        return hand_back(held_task, {});
    if (options_.isolates_suspects && crashes > 0 && options_.retries.is_worn_out(crashes + 1))
        suspects_.insert(held_task.number);
    else
        expects_suspects_ = false;
}

/// Returns true if the task need not run, because it is done or runs here already.
bool scheduler::settle_if_known(task& held_task) {
    const task_facts& facts = held_task.facts;
    if (!held_task.claim ||
        (!facts.is_again && facts.lease.empty() && history_.finished().is_empty()))
        return false;
    std::vector<task*> candidates;
    std::vector<running_task> descriptions;
    for (auto& [number, each] : tasks_) {
        if (!each.is_active() || each.abandoned_as)
            continue;
        const bool is_leased = each.lease != 0;
        candidates.push_back(&each);
        descriptions.push_back(
            {.identity = each.facts.identity,
             .may_come_again = !each.claim && (!is_leased || leases_.has_original(each.lease)),
             .lease = is_leased ? leases_.held_in(each.lease) : std::string_view{}});
    }
    const recognition known = recognize(facts.identity, facts.is_again, facts.lease, descriptions,
                                        history_.finished(), now_);
    if (known.what == known_as::nothing)
        return false;
    const claim task_claim = *held_task.claim;
    held_task.claim.reset();
    if (known.what == known_as::finished) {
        emit(held_task, {.kind = event_kind::known_as_done});
        settle(task_claim, false, finished_ack{held_task.name(), task_claim.from});
        remove(held_task);
        return true;
    }
    task& active = *candidates[known.run];
    emit(active, {.kind = event_kind::runs_already});
    // The delivery replaces any lease, whose copy may have expired or been deleted meanwhile.
    // admit() deletes the queue that an expired copy comes from.
    end_lease(active,
              known.what == known_as::copy_of_lease ? leases::aim::leave : leases::aim::end);
    void_claim(active);
    active.claim = task_claim;
    actions_.wake_at(next_timer(active).at);
    leave_state(held_task);
    // The driver must not forget the delivery, because the active task is now settled through this
    // delivery.
    tasks_.erase(task_claim.delivery);
    return true;
}

} // namespace taskwire::tools::scheduling
