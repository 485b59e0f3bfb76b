#include <commands/worker/scheduler/access.hpp>

#include <algorithm>

namespace taskwire::tools::scheduling {

namespace {

bool needs_consumer(const queue_traits& traits) {
    return traits.is_auto_delete || traits.expires || !traits.is_complete;
}

/// True if each of several queues can keep the worker busy with its own share of the prefetch.
bool can_divide_prefetch(const scheduler_options& options) {
    constexpr std::size_t buffered_share_min = 8; // a smaller share is slower than fetching
    return !options.always_polls && !options.is_strict && !options.limits_starts() &&
           options.batch_size == 1 &&
           options.prefetch_share(std::ranges::min(options.weights)) >=
               (options.has_buffer_slots ? buffered_share_min : options.slot_count);
}

/// A queue with a single active consumer is never fetched from, because a fetch would bypass that
/// consumer. The consumer prefetches nothing beyond the slots, because handing tasks back at a stop
/// would change their order.
pinned_consumer single_active_access(const scheduler_options& options, std::size_t queue,
                                     const queue_traits& traits) {
    std::size_t share = options.slot_count * options.batch_size / options.consumer_count;
    if (can_divide_prefetch(options))
        share = std::min(share, options.prefetch_share(options.weights[queue]));
    pinned_consumer result{.consumers = {1, share}, .is_single_active = true};
    // With a share above 1, the consumer can have credit while its tasks are running, so there is
    // no safe moment to cancel it between tasks.
    if (needs_consumer(traits) || options.fetches_on_demand() || share > 1)
        return result;
    // A classic queue of RabbitMQ 3.10 can crash when this consumer is cancelled.
    if (traits.is_quorum)
        result.released = pinned_consumer::release::between_tasks;
    else if (options.rate.interval.count() == 0)
        result.released = pinned_consumer::release::at_lease;
    return result;
}

} // namespace

queue_access choose_access(const scheduler_options& options, std::size_t queue,
                           const queue_traits& traits) {
    using enum fetching::consumer;
    if (traits.has_single_active_consumer)
        return single_active_access(options, queue, traits);
    if (options.fetches_on_demand()) {
        if (!needs_consumer(traits) && can_divide_prefetch(options))
            return standing_consumers{1, options.prefetch_share(options.weights[queue])};
        // An auto-delete queue needs no pinned consumer, because the broker does not delete a queue
        // that has never had a consumer.
        return fetching{traits.expires ? pinned : none};
    }
    if (options.batch_size > 1)
        return fetching{needs_consumer(traits) ? pinned : standing};
    const std::size_t count = std::min(options.consumer_count, consumer_count_max);
    const standing_consumers all{count, options.prefetch / count, options.prefetch % count};
    if (needs_consumer(traits))
        return pinned_consumer{all};
    return all;
}

standing_consumers consumers_of(const queue_access& access) {
    if (const auto* standing = std::get_if<standing_consumers>(&access))
        return *standing;
    if (const auto* pinned = std::get_if<pinned_consumer>(&access))
        return pinned->consumers;
    const auto* fetched = std::get_if<fetching>(&access);
    return {fetched != nullptr && fetched->beside != fetching::consumer::none ? 1U : 0U};
}

const pinned_consumer* pin_of(const queue_access& access) {
    static constexpr pinned_consumer for_one_task;
    if (const auto* fetched = std::get_if<fetching>(&access))
        return fetched->beside == fetching::consumer::pinned ? &for_one_task : nullptr;
    return std::get_if<pinned_consumer>(&access);
}

bool is_single_active(const queue_access& access) {
    const pinned_consumer* const pin = pin_of(access);
    return pin != nullptr && pin->is_single_active;
}

bool needs_turns(const scheduler_options& options, const queue_access& access) {
    return options.has_several_queues() && pin_of(access) != nullptr;
}

consumer_uses choose_consumer_uses(const scheduler_options& options, const queue_access& access,
                                   const queue_traits& traits) {
    if (traits.is_auto_delete && pin_of(access) == nullptr) // the cancel would delete the queue
        return {};
    // A temporary consumer for one task often receives nothing. A delivery can then be in flight
    // when the consumer is cancelled, and is redelivered. Such a consumer is therefore used only if
    // one redelivery does not fail the task.
    const bool may_miss =
        !options.always_polls && traits.is_complete && !options.retries.is_worn_out(1);
    return {.bulk = true,
            .timeout = may_miss && traits.is_quorum && options.long_runs != long_run_policy::ignore,
            .federation =
                may_miss && consumers_of(access).count == 0 && options.shared_limits.empty()};
}

} // namespace taskwire::tools::scheduling
