// The rule that no slot stays idle while a queue that it may serve has a task.
#include <simulation/tasks/scheduling_rules.hpp>

#include <algorithm>
#include <ranges>

namespace taskwire::simulation::tasks {

using namespace std::chrono_literals;

namespace {

/// How long a slot may wait for a new consumer, or for a request on a lost connection to fail.
constexpr auto idle_time_max = 250ms;
/// How long a free permit may go unused: a period of the rate, and a pause between attempts.
constexpr auto permit_time_max = 2s;
/// After a lost connection, a worker leaves the permits to those that reclaim theirs.
constexpr auto reclaim_time = 5s;

} // namespace

void scheduling_rules::check_idle_slots() const {
    const auto is_running = [](const held_task& each) { return each.slot.has_value(); };
    const auto is_held_up = [this](const held_task& each) {
        return !each.slot && each.held_up_at <= time_.now();
    };
    if (used_slot_count(is_running) + used_slot_count(is_held_up) >= options_.slot_count)
        return;
    const bool is_unreserved = has_unreserved_slot();
    for (const auto& [which, each] : hand_)
        if (each.is_waiting() && !each.is_delayed && (is_unreserved || !came_unasked(each)))
            check_idle_slot(each.from.queue, each.came_at);
    for (std::size_t queue = 0; queue < queues_.size() && is_unreserved; ++queue)
        check_ready_task(queue, host_.ready_since(queue));
}

/// A single active consumer takes one task at a time, and another worker may have the active one.
void scheduling_rules::check_ready_task(std::size_t queue, time_point ready_at) const {
    const auto blocks_consumer = [this, queue](const held_task& each) {
        return each.from.queue == queue && each.is_unsettled && each.from.consumer &&
               !consumers_.at(*each.from.consumer).is_subscribed;
    };
    if (holds(blocks_consumer)) // a cancelled consumer starts again once its tasks are settled
        return;
    if (!host_.traits(queue).has_single_active_consumer)
        check_idle_slot(queue, ready_at);
    else if (!holds([queue](const held_task& each) { return each.from.queue == queue; }))
        check_idle_slot(queue, std::max(ready_at, host_.sole_consumer_since(queue)));
}

/// The worker has not changed since `active_at_`. So if it has a free slot now, it had one then.
void scheduling_rules::check_idle_slot(std::size_t queue, time_point ready_at) const {
    if (is_draining_ || has_suspect() || (expects_suspects_ && !hand_.empty()))
        return;
    const auto may_have_crashed = [this, queue](const held_task& each) {
        return each.from.queue == queue && each.is_waiting() &&
               (each.is_redelivered || book_.lost_runs(each.task) > 0);
    };
    if (options_.prefetches() && holds(may_have_crashed) &&
        (holds(&held_task::is_leaving) || !awaited_probe_receipts_.empty()))
        return; // it waits until the tasks before it are settled
    const auto is_delayed = [](const held_task& each) { return each.is_delayed && !each.slot; };
    if (options_.rate.interval.count() > 0 && holds(is_delayed))
        return; // such a task has reserved the next start, too
    const time_point since = std::max(ready_at, may_start_since(queue));
    if (since > time_.now())
        return;
    const bool polls = must_poll() || options_.batch_size > 1;
    const duration limit = idle_time_max + network_time_ + options_.batch_wait +
                           (polls ? options_.polling.idle : 0ms) +
                           (permit_time_max + network_time_) * std::ssize(options_.shared_limits);
    coverage_.check(rule::idle_slot, time_.now() <= since + limit);
    if (permit_line_ != nullptr)
        coverage_.count(rule::idle_slot_shared_limit);
    if (options_.has_several_queues() && !is_pinned(queue) &&
        options_.polling.idle == tools::scheduling::poll_intervals{}.idle)
        coverage_.count(rule::idle_slot_real_polling);
}

bool scheduling_rules::has_unreserved_slot() const {
    const auto counts = [this](const held_task& each) {
        // A task that waits for its turn or for its breaker leaves the slots to the others.
        const bool gives_way = came_unasked(each) || is_breaker_open(each.from.queue);
        return !each.is_recognized && (!each.is_waiting() || each.is_delayed || !gives_way);
    };
    const auto is_new = [](const held_task& each) { return each.started_at == never; };
    const auto new_count = std::ranges::count_if(hand_ | std::views::values, is_new);
    return used_slot_count(counts) < options_.slot_count &&
           started_count_ + static_cast<std::uint64_t>(new_count) <
               options_.task_count_max.value_or(UINT64_MAX);
}

time_point scheduling_rules::may_start_since(std::size_t queue) const {
    const auto rate_time = options_.rate.interval * static_cast<std::int64_t>(options_.batch_size);
    time_point since =
        std::max({active_at_, started_at_ + rate_time, served_since(queue), permitted_since()});
    for (const queue_state& each : queues_) // a probe reserves a slot
        since = std::max(since, each.probe_ends_at);
    return since;
}

time_point scheduling_rules::permitted_since() const {
    if (permit_line_ == nullptr)
        return {};
    const auto needs_slot = [this](const held_task& each) {
        return each.slot || each.is_delayed || !came_unasked(each);
    };
    for (const auto& each : options_.shared_limits)
        if (used_slot_count(needs_slot) >= each.count)
            return never;
    if (!permit_line_->is_intact())
        return never;
    return std::max(limits_.uncontested_since(permit_line_->session()),
                    permit_line_->usable_since() + reclaim_time);
}

} // namespace taskwire::simulation::tasks
