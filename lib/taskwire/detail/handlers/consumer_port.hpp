#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include <taskwire/detail/handlers/retry_plan.hpp>
#include <taskwire/proto/ring.hpp>

namespace taskwire::detail {

/// The deliveries that a consumer has for its handlers, and whether more can come.
struct consumer_status {
    const proto::ring<delivery>& ready;
    std::size_t ready_bytes = 0;
    std::uint16_t prefetch = 0; ///< 0: no limit
    bool is_prefetch_used_up = false;
    bool is_raising_prefetch = false; ///< an acknowledgement could now reorder the next deliveries
    bool has_two_subscriptions = false; ///< see `consumer_core::raise_prefetch`
    bool is_ending = false;
    bool has_ended = false;
};

/// The interface through which a `handler_machine` queries and controls its consumer.
/// `handler_driver` connects it to a real consumer, and the simulation to a model. An action must
/// not call back into the machine, except for `handler_machine::on_unstarted`.
struct consumer_port {
    // Questions
    std::function<time_point()> now;
    std::function<consumer_status()> status;
    /// No handler may start, because its crash would lose a message that is being saved.
    std::function<bool()> is_on_hold;
    /// Is the delivery settled, or has the broker taken it back?
    std::function<bool(delivery_id)> is_stale;
    std::function<failure_facts(const delivery&)> facts_of;

    // Actions
    std::function<delivery()> take;
    /// Undoes `take` for deliveries that are in order.
    std::function<void(std::vector<delivery>, bool were_seen)> put_back;
    /// `is_urgent`: the frame must leave before the next handler starts.
    std::function<void(delivery_span, bool is_urgent)> acknowledge;
    /// Returns a delivery to its queue after a failure.
    std::function<void(delivery_id)> requeue;
    /// Returns a delivery to its queue without a call of the handler.
    std::function<void(const delivery&)> give_back;
    /// Rejects, skips or copies a message that will not be retried. If the message is a request,
    /// its caller gets an error reply.
    std::function<void(const delivery&, failure_action, const std::string& cause,
                       std::uint64_t failure_count)>
        give_up;
    std::function<void(std::uint16_t)> raise_prefetch;
    /// Subscribes again, so that the deliveries that are unsettled now no longer count against the
    /// prefetch.
    std::function<void()> renew_prefetch;
    /// Asks the broker whether the queue is a stream. `handler_machine::on_probed` follows.
    std::function<void()> probe_queue_type;
};

} // namespace taskwire::detail
