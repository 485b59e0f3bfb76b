#pragma once

#include <cstdint>

#include <taskwire/consumer_options.hpp>
#include <taskwire/detail/broker/declared_queue.hpp>
#include <taskwire/proto/channel.hpp>

namespace taskwire::detail {

/// What a consumer knows of its queue and its broker.
struct queue_facts {
    declared_queue declared{};
    bool is_certainly_stream = false;
    bool is_likely_stream = false;
    bool uses_priorities = false;  ///< the consumer has an x-priority, so its standby may have one
    bool has_free_requeue = false; ///< the broker does not count a nack as an attempt
    /// A delivery that the program has not seen may have lost attempts already.
    bool has_endangered_delivery = false;
    /// The queue would discard an unseen delivery if it lost another attempt.
    bool has_last_attempt = false;
};

/// What a close does with the deliveries that the program has not seen.
enum class unseen_deliveries : std::uint8_t {
    leave,                ///< the broker takes them back in order; a quorum queue counts an attempt
    requeue_if_cancelled, ///< keeps their attempts if the consumer is cancelled anyway
    cancel_and_requeue,
};

/// The steps by which a consumer ends, in a close, a drain or a destructor.
struct consumer_ending {
    /// It is never cancelled, so that a standby takes over only when the channel has closed.
    bool keeps_order = false;
    /// The consumer can be cancelled well before the close. That neither makes the close wait for a
    /// commit, nor disturbs the order of the messages.
    bool may_cancel_early = false;
    /// The close may wait until the queue has committed the last settlements.
    bool awaits_commit = false;
    proto::close_barrier barrier = proto::close_barrier::cancel;
    unseen_deliveries unseen = unseen_deliveries::leave;
};

/// Decides how a consumer ends. If these goals conflict, the earlier one wins:
/// 1. lose no message, for example to a delivery limit;
/// 2. keep the order of the messages, if the program has asked for it or declared it;
/// 3. deliver no finished message again;
/// 4. be quick.
consumer_ending plan_ending(const consumer_options& options, const queue_facts& queue);

} // namespace taskwire::detail
