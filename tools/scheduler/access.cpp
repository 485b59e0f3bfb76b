#include <scheduler/access.hpp>

#include <algorithm>
#include <cstdint>
#include <numeric>

namespace taskwire::tools::scheduling {

namespace {

bool needs_consumer(const queue_traits& traits) {
    return traits.is_auto_delete || traits.expires || !traits.is_complete;
}

/// A fetch would bypass the active consumer. It takes no task ahead, because a stop would change
/// their order.
queue_access single_active_access(const scheduler_options& options, const queue_traits& traits) {
    const std::size_t share = options.slot_count * options.batch_size / options.consumer_count;
    // A classic queue of RabbitMQ 3.10 can crash when this consumer is cancelled, and that of a
    // batch can be running tasks while it has credit.
    const bool may_cancel = !needs_consumer(traits) && !options.fetches_on_demand() && share == 1;
    return {.consumer_count = 1,
            .consumer_prefetch = share,
            .keeps_consumer = !may_cancel || !traits.is_quorum,
            .yields_to_lease = may_cancel && options.rate.interval.count() == 0,
            .is_single_active = true,
            .expects_deliveries = options.prefetches(),
            .needs_turns = options.has_several_queues()};
}

std::size_t prefetch_share(const scheduler_options& options, std::uint32_t weight) {
    return options.prefetch * weight /
           std::accumulate(options.weights.begin(), options.weights.end(), std::size_t{0});
}

/// True if each of several queues can keep the worker busy with its own share of the prefetch.
bool can_divide_prefetch(const scheduler_options& options) {
    constexpr std::size_t buffered_share_min = 8; // a smaller one is slower than fetching
    return !options.is_strict && !options.limits_starts() && options.batch_size == 1 &&
           prefetch_share(options, std::ranges::min(options.weights)) >=
               (options.has_buffer_slots ? buffered_share_min : options.slot_count);
}

} // namespace

queue_access choose_access(const scheduler_options& options, std::size_t queue,
                           const queue_traits& traits) {
    const bool is_only_queue = !options.has_several_queues();
    const bool may_cancel = !needs_consumer(traits);
    if (traits.has_single_active_consumer)
        return single_active_access(options, traits);
    if (!options.fetches_on_demand() && options.batch_size == 1) {
        return {.consumer_count = options.consumer_count,
                .consumer_prefetch = options.prefetch / options.consumer_count,
                .keeps_consumer = !may_cancel,
                .expects_deliveries = options.prefetches()};
    }
    if (may_cancel && can_divide_prefetch(options)) {
        return {.consumer_count = 1,
                .consumer_prefetch = prefetch_share(options, options.weights[queue]),
                .expects_deliveries = true};
    }
    // With one queue, a consumer brings the first task of a batch. An auto-delete queue that never
    // has a consumer is not deleted.
    const bool has_consumer = !options.fetches_on_demand() || traits.expires;
    // The consumers of consumer_policy are cancelled while they have credit, which can cost a task
    // one delivery count.
    const bool may_switch = !options.retries.is_worn_out(1);
    return {.consumer_count = has_consumer ? 1U : 0U,
            .keeps_consumer = has_consumer && !may_cancel,
            .expects_deliveries = options.prefetches(),
            .needs_turns = !is_only_queue,
            .is_polled = true,
            .allows_temporary_consumer = has_consumer || !traits.is_auto_delete,
            .has_consumer_timeout = may_switch && traits.is_complete && traits.is_quorum &&
                                    options.long_runs != long_run_policy::ignore,
            .subscribes_when_idle =
                may_switch && may_cancel && !is_only_queue && options.shared_limits.empty(),
            .subscribes_to_backlog =
                may_switch && may_cancel && is_only_queue && !options.limits_starts()};
}

} // namespace taskwire::tools::scheduling
