#include <taskwire/detail/consuming/consumer_ending.hpp>

namespace taskwire::detail {
namespace {

/// A quorum queue can stall for good if its active consumer closes without a cancel while a standby
/// with a higher priority waits. So with priorities, only an explicit option takes that risk.
/// *Source*: RabbitMQ 4.0 to 4.3, rabbit_fifo.erl, handle_down and update_or_remove_con.
on_close effective_choice(on_close option, const queue_facts& queue) {
    return option == on_close::automatic && queue.uses_priorities ? on_close::keep_attempts
                                                                  : option;
}

/// AMQP has no harmless way to ask whether a queue has a single active consumer, so only the
/// program's option or its declaration can say that the order matters.
bool wants_order(on_close choice, const queue_facts& queue) {
    const bool is_declared = queue.declared.has_single_active_consumer;
    switch (choice) {
    case on_close::automatic:
        return is_declared;
    case on_close::keep_attempts:
        return is_declared && !queue.declared.may_be_quorum;
    case on_close::keep_order:
        return true;
    case on_close::plain:
        break;
    }
    return false;
}

/// In a queue that it does not know, `automatic` spends one attempt of a message on the order of a
/// possible standby, and no more, because the queue may have a low delivery limit.
bool may_cancel_to_requeue(on_close choice, const queue_facts& queue) {
    if (choice == on_close::keep_attempts || queue.has_last_attempt)
        return true;
    if (choice == on_close::keep_order)
        return false;
    return queue.declared.is_known ? !queue.declared.has_single_active_consumer
                                   : queue.has_endangered_delivery;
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

    const on_close choice = effective_choice(options.on_close, queue);
    const bool has_single_active_consumer = queue.declared.has_single_active_consumer;
    const bool can_keep_attempts =
        ending.awaits_commit && queue.has_free_requeue && !queue.is_likely_stream;
    ending.keeps_order = wants_order(choice, queue) && !queue.has_last_attempt;

    if (can_keep_attempts)
        ending.unseen = may_cancel_to_requeue(choice, queue)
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
