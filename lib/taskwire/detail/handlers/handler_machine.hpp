#pragma once

#include <deque>
#include <optional>
#include <string>
#include <vector>

#include <taskwire/detail/handlers/batch_plan.hpp>
#include <taskwire/detail/handlers/message_memory.hpp>
#include <taskwire/detail/handlers/requeue_schedule.hpp>

namespace taskwire::detail {

/// The argument of one call of a handler, and its history.
struct handler_call {
    std::vector<delivery> batch;
    std::uint64_t failure_count = 0; ///< of earlier calls with the same deliveries
    bool is_half = false;            ///< the batch is one half of a batch that has failed

    bool is_repeat() const { return failure_count != 0 || is_half; }
};

/// What a handler has thrown.
struct handler_failure {
    std::string cause;
    bool is_permanent = false;
};

/// Decides when a consumer's handlers are called, and what becomes of their deliveries, for all
/// three APIs. It does no I/O.
///
/// A free handler asks for a call with `take_call`, reports the result, and then calls `release`.
/// Deliveries stay in the consumer's buffer until `take_call`, so a close treats them as unseen.
/// After a failure the machine may *pause*: for a while it runs one handler fewer. A pause is not
/// tied to a particular handler.
class handler_machine {
  public:
    /// With `is_event_loop`, the program acknowledges its deliveries itself, and the machine pauses
    /// only before a retry in place.
    handler_machine(consumer_port port, const run_options& options, bool is_event_loop = false);
    handler_machine(const handler_machine&) = delete;
    handler_machine& operator=(const handler_machine&) = delete;

    /// If no handler is left, the deliveries that wait for a retry go back to the consumer's
    /// buffer.
    void set_handlers(const handler_demand& demand);
    const handler_demand& demand() const { return demand_; }

    /// Call it after every input, and whenever the consumer has changed. True if a call is due.
    bool advance();
    /// False if no call is due.
    bool take_call(handler_call& call);
    /// A further delivery, which a handler may start after a success without asking again.
    std::optional<delivery> take_ahead();
    /// No call will be due any more, unless a running handler fails.
    bool is_exhausted() const;
    bool has_running_handler() const { return running_count_ != 0; }
    bool is_probing() const { return !undecided_.empty(); }

    /// Deliveries that the program has settled are left alone, here and in `on_threw`.
    void on_returned(delivery_span batch);
    void on_threw(handler_call call, handler_failure thrown);
    void on_unstarted(handler_call call);
    void release();

    /// When `on_timer` is due.
    time_point deadline() const;
    void on_timer();
    void on_probed();
    /// The consumer is ending, or the broker has taken deliveries back. All pauses end.
    void on_interrupted();
    /// The broker has refused the failed-queue copy of a message that was given up. The message is
    /// requeued, and its attempts start again.
    void on_copy_refused(const delivery& message);
    /// One handler is about to leave, so the next batch does not wait to fill up.
    void hurry_batch() { is_batch_overdue_ = true; }
    /// Stops the handlers, although the consumer stays open. Each batch handler gets one last
    /// batch. With `finishes_ready`, the handlers get all deliveries that have arrived.
    void stop(bool finishes_ready = false);
    /// From now on, deliveries go back to their queue instead of to a handler.
    void return_unstarted() { returns_unstarted_ = true; }

    /// A settlement with `multiple` leaves out the deliveries that wait for a retry.
    bool withholds_any() const;
    bool withholds(delivery_id message) const;
    /// Did the consumer end while a failed delivery was waiting?
    bool was_holding_at_end() const { return schedule_.was_holding_at_end(); }

  private:
    struct pause {
        time_point end;
        handler_call retry{}; ///< may have no deliveries
    };
    struct undecided_failure {
        handler_call call;
        handler_failure thrown;
    };

    // handler_machine.cpp: calls
    std::size_t free_count() const;
    bool is_startable(const delivery& message) const;
    void drop_unstartable();
    bool has_due_repeat();
    void raise_prefetch(const consumer_status& status);
    bool is_batch_due(const batch_options& batching);

    // handler_machine_failures.cpp
    void drop_stale(handler_call& call) const;
    void decide(handler_call call, const handler_failure& thrown);
    void decide_batch(handler_call call, const handler_failure& thrown);
    void retry_in_place(handler_call call, std::uint64_t earlier_count);
    void end_pauses(time_point due_by);
    void return_to_queue(const handler_call& call);

    consumer_port port_;
    const proto::ring<delivery>& ready_;
    run_options options_;
    bool is_event_loop_;
    handler_demand demand_;
    std::size_t running_count_ = 0;
    bool is_stopped_ = false;
    std::size_t last_batch_count_ = 0; ///< that may still start after the stop
    bool returns_unstarted_ = false;

    /// The consumer's prefetch while it may be too low for the handlers; otherwise 0.
    std::uint16_t outgrown_prefetch_ = 0;
    /// The latest average size of a delivery, measured while the prefetch is too low.
    std::size_t delivery_size_ = 0;
    bool was_last_batch_suspect_ = false;
    time_point free_since_{};           ///< since when at least one handler has been free
    time_point batch_deadline_ = never; ///< of a partial batch
    bool is_batch_overdue_ = false;

    std::vector<undecided_failure> undecided_; ///< until the queue's type is known
    std::vector<pause> pauses_;
    std::deque<handler_call> repeats_; ///< they precede the consumer's deliveries
    requeue_schedule schedule_;
    bool has_last_call_failed_ = false;
    message_memory returned_counts_; ///< the failures of requeued messages, so that attempts add up
    /// When a retry in place last ended with a requeue. Deliveries that had arrived by then are
    /// requeued too, without a call, to keep the order. `never` means all deliveries.
    time_point returned_at_ = time_point::min();
};

} // namespace taskwire::detail
