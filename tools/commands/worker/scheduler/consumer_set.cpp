#include <commands/worker/scheduler/consumer_set.hpp>

#include <algorithm>
#include <cassert>
#include <span>
#include <utility>

namespace taskwire::tools::scheduling {

namespace {

bool is_pinned(const queue_access& access, bool has_lease) {
    using enum pinned_consumer::release;
    const pinned_consumer* const pin = pin_of(access);
    return pin != nullptr &&
           (pin->released == at_exit || (pin->released == at_lease && !has_lease));
}

} // namespace

consumer_set::consumer_set(const scheduler_options& options, action_queue& actions)
    : options_(options), actions_(actions) {
    const std::size_t count = options.has_several_queues() ? 1 : options.consumer_count;
    for (std::size_t queue = 0; queue < options.queue_count(); ++queue) {
        queues_.push_back({.first = consumers_.size(), .count = count});
        consumers_.insert(consumers_.end(), count, {.queue = queue});
    }
}

std::optional<std::size_t> consumer_set::on_delivery(std::size_t consumer) {
    consumer_state& receiver = consumers_[consumer];
    return ++receiver.unsettled > receiver.prefetch ? std::nullopt
                                                    : std::optional(receiver.credit());
}

void consumer_set::on_settling(std::size_t consumer) {
    assert(consumers_[consumer].unsettled > 0);
    --consumers_[consumer].unsettled;
    ++consumers_[consumer].settling;
}

void consumer_set::on_claim_lost(std::size_t consumer) {
    assert(consumers_[consumer].unsettled > 0);
    --consumers_[consumer].unsettled;
}

void consumer_set::plan(const capacity& room, bool is_connected) {
    for (std::size_t queue = 0; queue < queues_.size(); ++queue)
        plan_queue(queue, room, is_connected);
}

bool consumer_set::on_settlements_sent() {
    bool has_waited = false;
    for (consumer_state& each : consumers_)
        has_waited |= std::exchange(each.settling, 0) > 0 && each.phase == consumer_phase::idle;
    return has_waited;
}

void consumer_set::plan_queue(std::size_t queue, const capacity& room, bool is_connected) {
    const queue_state& group = queues_[queue];
    const queue_capacity& queue_room = room.queues[queue];
    assert(consumers_of(group.access).count <= group.count);
    // A partial batch may start at any moment, so the free places in its slot do not count as room.
    const std::uint64_t taken = queue_room.held + queue_room.incoming;
    const std::uint64_t free_count = saturating_sub(std::min(room.run_limit, queue_room.run_limit),
                                                    batches_for(taken, queue_room.batch_size));
    std::uint64_t credit_left =
        std::min(free_count * queue_room.batch_size, saturating_sub(room.task_limit, taken));
    // Assign the room first to consumers that still have credit at the broker, because credit is
    // not safe to withdraw.
    for (const bool is_full : {false, true}) {
        for (std::size_t number = group.first; number < group.first + group.count; ++number) {
            const consumer_state& each = consumers_[number];
            if (!each.is_listening() || each.is_full() != is_full)
                continue;
            const bool is_surplus = credit_left == 0 && (is_full || queue_room.is_halted);
            const bool is_outdated =
                (is_full || number == doubled_) && each.prefetch != prefetch_of(number);
            if (!is_usable(number) || is_outdated || (is_surplus && !must_stay(number, room)))
                cancel(number, room);
            else
                credit_left = saturating_sub(credit_left, each.credit());
        }
    }
    for (std::size_t number = group.first; number < group.first + group.count; ++number) {
        consumer_state& each = consumers_[number];
        // A consumer subscribes again only once all its settlements are sent, because task_history
        // takes the consumer's next delivery as proof that the broker has received those
        // settlements.
        const bool is_free =
            each.phase == consumer_phase::idle && each.unsettled + each.settling == 0;
        if (!is_free || !is_connected || !is_usable(number))
            continue;
        if (credit_left == 0 && !must_stay(number, room))
            return;
        each.phase = consumer_phase::subscribed;
        each.prefetch = prefetch_of(number);
        each.expects_deliveries = options_.prefetches() || (options_.has_several_queues() &&
                                                            pin_of(group.access) == nullptr);
        credit_left = saturating_sub(credit_left, each.prefetch);
        actions_.push(action::subscribe{number, queue, each.prefetch});
    }
}

void consumer_set::cancel(std::size_t consumer, const capacity& room) {
    consumer_state& each = consumers_[consumer];
    assert(each.phase == consumer_phase::subscribed);
    each.phase = consumer_phase::cancelling;
    actions_.push(action::cancel{consumer, !each.is_full() &&
                                               (!room.is_draining || each.expects_deliveries)});
}

bool consumer_set::is_usable(std::size_t consumer) const {
    const queue_state& group = queues_[consumers_[consumer].queue];
    const bool is_lent =
        is_lending_ && (consumer != group.first || !is_pinned(group.access, false));
    return consumer - group.first < usable_count(consumers_[consumer].queue) && !is_lent;
}

bool consumer_set::spare_one(bool may_cost_slot) {
    if (has_spared_one_ || usable_count(0) < 2)
        return false;
    // The last remaining consumer takes over the slot by doubling its prefetch. Doubling needs a
    // cancel, which is unsafe for a queue's only pinned consumer. Doubling also needs room for two
    // tasks at once, which a rate limit does not give.
    const std::size_t last = usable_count(0) - 2;
    if ((last > 0 || pin_of(queues_.front().access) == nullptr) &&
        options_.rate.interval.count() == 0)
        doubled_ = last;
    has_spared_one_ = doubled_ || may_cost_slot;
    return has_spared_one_;
}

std::size_t consumer_set::usable_count(std::size_t queue) const {
    const std::size_t count = consumers_of(queues_[queue].access).count;
    return has_spared_one_ && count > 1 ? count - 1 : count;
}

std::size_t consumer_set::prefetch_of(std::size_t consumer) const {
    const queue_state& group = queues_[consumers_[consumer].queue];
    const standing_consumers all = consumers_of(group.access);
    const std::size_t extra = consumer - group.first < all.remainder ? 1 : 0;
    return std::min<std::size_t>(all.prefetch * (consumer == doubled_ ? 2 : 1) + extra,
                                 consumer_prefetch_max);
}

bool consumer_set::must_stay(std::size_t consumer, const capacity& room) const {
    const consumer_state& candidate = consumers_[consumer];
    const queue_state& group = queues_[candidate.queue];
    if (room.is_draining) {
        return is_single_active(group.access) && candidate.phase == consumer_phase::subscribed &&
               room.queues[candidate.queue].running > 0;
    }
    const auto is_other = [&candidate](const consumer_state& each) {
        return &each != &candidate && each.phase == consumer_phase::subscribed;
    };
    return is_pinned(group.access, room.has_lease) &&
           std::ranges::none_of(std::span(consumers_).subspan(group.first, group.count), is_other);
}

bool consumer_set::is_listening(std::size_t queue) const {
    const queue_state& group = queues_[queue];
    return std::ranges::any_of(std::span(consumers_).subspan(group.first, group.count),
                               &consumer_state::is_listening);
}

bool consumer_set::is_quiet(const capacity& room) const {
    for (std::size_t number = 0; number < consumers_.size(); ++number) {
        const consumer_state& each = consumers_[number];
        if (each.phase == consumer_phase::cancelling ||
            (each.is_listening() && !must_stay(number, room)))
            return false;
    }
    return true;
}

bool consumer_set::is_halting(const capacity& room) const {
    for (std::size_t queue = 0; queue < queues_.size(); ++queue) {
        const queue_capacity& queue_room = room.queues[queue];
        const queue_state& group = queues_[queue];
        for (std::size_t number = group.first;
             queue_room.is_halted && number < group.first + group.count; ++number) {
            const consumer_state& each = consumers_[number];
            const bool must_end = (room.is_draining || queue_room.is_paused) &&
                                  each.is_listening() && !must_stay(number, room);
            if ((each.expects_deliveries || queue_room.is_paused) &&
                (must_end || each.phase == consumer_phase::cancelling))
                return true;
        }
    }
    return false;
}

bool consumer_set::may_hand_over() const {
    return std::ranges::any_of(consumers_, [this](const consumer_state& each) {
        return is_single_active(queues_[each.queue].access) && each.is_listening() &&
               each.is_full();
    });
}

bool consumer_set::is_cancelling() const {
    return std::ranges::count(consumers_, consumer_phase::cancelling, &consumer_state::phase) > 0;
}

bool consumer_set::are_all_idle() const {
    return std::ranges::all_of(
        consumers_, [](const consumer_state& each) { return each.phase == consumer_phase::idle; });
}

} // namespace taskwire::tools::scheduling
