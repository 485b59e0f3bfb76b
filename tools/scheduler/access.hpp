#pragma once

#include <scheduler/options.hpp>
#include <task_format/queue_traits.hpp>

#include <cstddef>

namespace taskwire::tools::scheduling {

/// How the worker takes tasks from one queue. The default is not at all.
///
/// A consumer cannot be paused, only cancelled, and that is safe only while its prefetch is used
/// up: RabbitMQ up to 4.2 counts a delivery that crosses the cancel as a failed one. So a consumer
/// is used where its prefetch matches the worker's room. Where it cannot, the worker polls the
/// queue and fetches tasks when it has room for them.
struct queue_access {
    std::size_t consumer_count = 0;
    std::size_t consumer_prefetch = 1;
    /// The last consumer stays until the worker ends, even if its next task has to wait.
    bool keeps_consumer = false;
    /// Except while a task is leased, which can take hours.
    bool yields_to_lease = false;
    /// The consumer also stays during a drain, until the queue's running tasks have ended.
    bool is_single_active = false;
    bool is_polled = false;
    /// A fetch may take many tasks at once, through a temporary consumer.
    bool allows_bulk_fetch = false;
};

inline queue_access choose_access(const scheduler_options& options, const queue_traits& traits) {
    // A single active consumer takes no task ahead, because a stop would change their order.
    const std::size_t share =
        (traits.has_single_active_consumer ? options.slot_count * options.batch_size
                                           : options.prefetch) /
        options.consumer_count;
    const bool needs_consumer = traits.is_auto_delete || traits.expires || !traits.is_complete;
    if (traits.has_single_active_consumer) { // a fetch would bypass the active one
        // A classic queue of RabbitMQ 3.10 can crash when this consumer is cancelled, and that of a
        // batch can be running tasks while it has credit.
        const bool may_cancel = !needs_consumer && !options.fetches_on_demand() && share == 1;
        return {.consumer_count = 1,
                .consumer_prefetch = share,
                .keeps_consumer = !may_cancel || !traits.is_quorum,
                .yields_to_lease = may_cancel && options.rate.interval.count() == 0,
                .is_single_active = true};
    }
    if (!options.fetches_on_demand() && options.batch_size == 1) {
        return {.consumer_count = options.consumer_count,
                .consumer_prefetch = share,
                .keeps_consumer = needs_consumer};
    }
    // With one queue, a consumer brings the first task of a batch. An auto-delete queue that never
    // has a consumer is not deleted.
    const bool has_consumer = !options.fetches_on_demand() || traits.expires;
    return {.consumer_count = has_consumer ? 1U : 0U,
            .keeps_consumer = has_consumer && needs_consumer,
            .is_polled = true,
            .allows_bulk_fetch = has_consumer || !traits.is_auto_delete};
}

} // namespace taskwire::tools::scheduling
