// The scheduler, from a delivery to the waiting state.
#include <commands/worker/scheduler/scheduler.hpp>

#include <algorithm>
#include <utility>

namespace taskwire::tools::scheduling {

delivery_number scheduler::on_delivery(const origin& from, task_facts facts, time_point now) {
    now_ = now;
    const delivery_number number = ++last_number_;
    const claim by{.delivery = number,
                   .from = from,
                   .renew_at = now + options_.ack_deadline * 4 / 5,
                   .is_extendable = facts.extends_timeout};
    task& added = tasks_.try_emplace(tasks_.end(), number)->second;
    added.number = number;
    added.facts = std::move(facts);
    added.facts.identity.queue = from.queue;
    added.claim = by;
    ++queues_[from.queue].delayed_count; // its first state
    queues_[from.queue].splits.on_delivery(now);
    poller_.on_delivery(from, now);
    const std::optional<std::size_t> credit =
        from.consumer ? consumers_.on_delivery(*from.consumer) : unlimited;
    unacknowledged_.clear();
    history_.on_delivery(from, credit.value_or(0));
    const delay_left& left = added.facts.delay;
    if (!credit) { // the broker has ignored the prefetch
        added.claim.reset();
        settle(by, true);
        remove(added);
    } else if (left.time.count() > 0 && !added.facts.is_cancelled) {
        ++delayed_count_;
        if (drain_.is_on) // it goes back to the same queue
            queues_[from.queue].search.on_miss(now);
        if (left.may_be_over()) // then it may have started elsewhere
            added.crashes.count = history_.count_crashes(from.queue, added.facts.marks);
        delay(added, {.due_at = now + left.time});
    } else {
        admit(added);
    }
    update();
    return number;
}

/// A copy goes to the longest retry queue that returns the task in time. The task spends the last
/// second in the worker.
void scheduler::delay(task& which, state::delayed timers) {
    const auto left = std::chrono::ceil<std::chrono::milliseconds>(timers.due_at - now_);
    const delay_step next = next_delay_step(std::min(left, which.facts.delay.step_max));
    if (next.kind == delay_step_kind::none)
        return admit(which);
    timers.postpone_at = never;
    if (next.kind == delay_step_kind::pause || drain_.is_on || outbox_.is_forbidden())
        return enter(which, timers);
    enter(which, state::postponing{timers, next.time});
    // One try, because the next one may need a shorter retry queue. Its confirm is awaited even
    // after the task is due: a copy that an alarm holds up would make the task run twice.
    publish(which, {{.to = destination::retry_queue, .retry_queue = next.time}},
            {.retry_until = now_});
}

/// The task is due.
void scheduler::admit(task& which) {
    task_facts& facts = which.facts;
    enter(which, state::waiting{now_});
    if (facts.delay.note)
        facts.delay.note = delay_note{}; // whatever the next worker's clock says
    if (!facts.lease.empty())
        leases_.remove(facts.lease, now_);
    if (settle_if_known(which))
        return;
    if (facts.is_cancelled)
        return end_cancelled(which, {});
    which.crashes = history_.count_crashes(facts);
    if (which.may_have_crashed())
        last_redelivery_ = last_number_;
    const std::uint64_t crashes = which.crashes.count;
    redelivery_search& search = queues_[which.queue()].search;
    search.on_miss(now_);
    if (search.is_fetching())
        return hand_back(which, {});
    if (options_.isolates_suspects && crashes > 0 && options_.retries.is_worn_out(crashes + 1))
        suspects_.insert(which.number);
    else
        expects_suspects_ = false;
}

/// Returns true if the task need not run, because it is done or runs here already.
bool scheduler::settle_if_known(task& which) {
    const task_facts& facts = which.facts;
    if (!which.claim || (!facts.is_again && facts.lease.empty() && history_.finished().is_empty()))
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
    const claim by = *which.claim;
    which.claim.reset();
    if (known.what == known_as::finished) {
        emit(which, {.kind = event_kind::known_as_done});
        settle(by, false, finished_ack{which.name(), by.from});
        remove(which);
        return true;
    }
    task& active = *candidates[known.run];
    emit(active, {.kind = event_kind::runs_already});
    // The delivery replaces any lease, whose copy may have expired or been deleted meanwhile.
    // admit() deletes the queue that an expired copy comes from.
    end_lease(active,
              known.what == known_as::copy_of_lease ? leases::aim::leave : leases::aim::end);
    void_claim(active);
    active.claim = by;
    actions_.wake_at(next_timer(active).at);
    leave_state(which);
    tasks_.erase(by.delivery); // not forgotten: its delivery now settles the active task
    return true;
}

} // namespace taskwire::tools::scheduling
