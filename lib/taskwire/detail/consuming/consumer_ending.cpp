#include <taskwire/detail/consuming/consumer_ending.hpp>

namespace taskwire::detail {
namespace {

/// AMQP has no harmless way to ask whether a queue has a single active consumer, so only the
/// program's option or its declaration can say that the order matters.
bool wants_order(on_close choice, const declared_queue& declared, bool can_keep_attempts) {
    switch (choice) {
    case on_close::automatic:
        return declared.has_single_active_consumer;
    case on_close::keep_attempts:
        return declared.has_single_active_consumer && !can_keep_attempts;
    case on_close::keep_order:
        return true;
    case on_close::plain:
        break;
    }
    return false;
}

/// In a queue that it does not know, `automatic` leaves a possible standby its order for as long as
/// that endangers no message.
bool may_cancel_to_requeue(on_close choice, const queue_facts& queue) {
    return choice == on_close::keep_attempts || queue.declared.is_known ||
           queue.has_endangered_delivery;
}

} // namespace

consumer_ending plan_ending(const consumer_options& options, const queue_facts& queue) {
    consumer_ending ending;
    ending.awaits_commit = queue.declared.may_be_quorum && !queue.is_certainly_stream &&
                           options.on_close != on_close::plain;
    if (options.no_ack) { // no delivery goes back, and no settlement is sent
        ending.may_cancel_early = true;
        return ending;
    }

    const bool has_single_active_consumer = queue.declared.has_single_active_consumer;
    const bool can_keep_attempts =
        ending.awaits_commit && queue.has_free_requeue && !queue.is_likely_stream;
    ending.keeps_order = wants_order(options.on_close, queue.declared, can_keep_attempts);

    if (can_keep_attempts)
        ending.unseen = !ending.keeps_order && may_cancel_to_requeue(options.on_close, queue)
                            ? unseen_deliveries::cancel_and_requeue
                            : unseen_deliveries::requeue_if_cancelled;
    if (ending.keeps_order)
        ending.barrier =
            has_single_active_consumer ? proto::close_barrier::standby : proto::close_barrier::none;

    // With a larger prefetch, the close needs the cancel as its barrier.
    const bool needs_no_barrier =
        options.prefetch_count != 0 &&
        options.prefetch_count <= proto::pending_settlements::forwarded_max;
    ending.may_cancel_early =
        needs_no_barrier && !ending.keeps_order && !has_single_active_consumer;
    return ending;
}

} // namespace taskwire::detail
