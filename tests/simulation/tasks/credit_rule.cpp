// The rule that the credit which a worker has given the broker never exceeds its room.
#include <simulation/tasks/scheduling_rules.hpp>

#include <algorithm>

namespace taskwire::simulation::tasks {

using tools::scheduling::saturating_sub;

/// Credit cannot be withdrawn safely. So while an unplanned task has taken its room, the worker
/// only has to give no more.
void scheduling_rules::check_credit() {
    const auto has_regained_credit = [](const auto& each) {
        return each.second.is_subscribed && each.second.regained_credit > 0;
    };
    if (has_new_credit_ ||
        (!holds(&held_task::is_unplanned) && std::ranges::none_of(consumers_, has_regained_credit)))
        check_promises();
    has_new_credit_ = false;
    for (auto& [which, each] : hand_)
        each.has_left_batch = false;
}

void scheduling_rules::check_promises() const {
    std::size_t promised = 0;
    for (std::size_t queue = 0; queue < queues_.size(); ++queue)
        promised += promised_slot_count(queue);
    if (promised == 0)
        return;
    const std::size_t busy = used_slot_count([this](const held_task& each) {
        return each.slot && occupies_room(each) && !each.has_left_batch;
    });
    coverage_.check(rule::credit, busy + promised <= options_.prefetch / options_.batch_size);
    if (!has_new_credit_ || options_.rate.interval.count() == 0 ||
        holds(&held_task::has_left_batch))
        return;
    // A batch starts when a single task could.
    const auto tasks_before_last = static_cast<std::int64_t>((promised - 1) * options_.batch_size);
    const time_point last_start_at =
        std::max(rate_used_until_, time_.now()) +
        options_.rate.interval * (tasks_before_last + 1 - options_.rate.burst);
    coverage_.check(rule::credit_rate, last_start_at <= time_.now() + lead_max);
}

void scheduling_rules::check_room(const held_task& added) const {
    const auto counts = [&](const held_task& each) {
        if (!occupies_room(each))
            return false;
        if (each.slot)
            return !each.is_unplanned || each.started_at < added.asked_at;
        return !each.is_unplanned && !came_unasked(each);
    };
    coverage_.check(rule::room, used_slot_count(counts) <= options_.prefetch / options_.batch_size);
    if (added.from.consumer && options_.has_several_queues())
        coverage_.count(rule::credit_divided_prefetch);
}

std::size_t scheduling_rules::promised_slot_count(std::size_t queue) const {
    const queue_state& state = queues_[queue];
    std::size_t consumed = 0;
    std::size_t pinned = 0;
    for (const auto& [consumer, each] : consumers_) {
        if (each.queue != queue)
            continue;
        const auto is_own = [own = consumer](const auto& entry) {
            return entry.second.from.consumer == own && entry.second.is_unsettled;
        };
        if (each.is_subscribed)
            consumed += saturating_sub(
                each.prefetch, static_cast<std::size_t>(std::ranges::count_if(hand_, is_own)));
        if (is_pinned(queue))
            pinned = each.prefetch;
    }
    std::size_t fetched = 0;
    if (is_served(queue)) { // else its tasks cannot start, and leave the slots to other queues
        for (const pending_fetch& each : {state.fetch, state.probe})
            if (!each.is_search && each.sent_at >= state.changed_at &&
                time_.now() < each.sent_at + fetch_timeout)
                fetched += each.credit;
        for (const auto& [which, each] : hand_)
            if (each.from.queue == queue && !each.slot && occupies_room(each) &&
                !each.has_left_batch)
                ++(each.from.consumer ? consumed : fetched);
    }
    return (saturating_sub(consumed, pinned) + fetched + options_.batch_size - 1) /
           options_.batch_size;
}

bool scheduling_rules::occupies_room(const held_task& task) const {
    // A consumer with a large prefetch gets new credit when a delivery is leased or lost, and
    // the acknowledgements of ended runs are gathered for a moment.
    if (options_.prefetches() && (!task.is_unsettled || (task.slot && !task.is_running)))
        return false;
    // The broker has taken it back before it started. The action that forgets it can come later.
    if (!task.is_unsettled && !task.slot && task.started_at == never)
        return false;
    return !task.is_over && !task.has_outlived_share && (task.slot || task.is_waiting());
}

} // namespace taskwire::simulation::tasks
