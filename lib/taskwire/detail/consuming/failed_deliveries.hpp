#pragma once

#include <memory>
#include <string_view>
#include <vector>

#include <asio/steady_timer.hpp>

#include <taskwire/detail/consuming/consumer_core.hpp>
#include <taskwire/detail/consuming/retry_pause.hpp>

namespace taskwire::detail {

inline constexpr std::string_view late_handler_warning =
    "a handler finished too late, so its message will be redelivered";

/// The deliveries of one consumer whose handler has thrown, and that wait for their requeue.
/// All three APIs use it.
///
/// The broker requeues a message at the head of its queue, so other messages get through only while
/// the consumer holds it. A delivery that has failed repeatedly is therefore *deferred*: it is held
/// for longer, and does not count against the prefetch.
/// *Thread safety*: only on the strand.
class failed_deliveries : public std::enable_shared_from_this<failed_deliveries> {
  public:
    failed_deliveries(std::shared_ptr<consumer_core> consumer, const run_options& options)
        : consumer_(std::move(consumer)), options_(options), timer_(consumer_->get_strand()) {}

    /// Settles the delivery of a handler that has thrown, or holds it for its requeue. Then calls
    /// back with the time until which that handler should pause. `has_failed_before` refers to the
    /// handler's previous delivery.
    void settle(const delivery_attempt& attempt, bool has_failed_before, callback<time_point> done);
    /// Call this whenever a handler returns.
    void on_success(bool is_redelivered);
    /// The number of handlers that the prefetch has to keep busy.
    void set_concurrency(std::uint16_t count) { options_.concurrency = count; }
    /// They complete when the consumer ends or loses deliveries, which makes a pause pointless.
    waiters<>& interruption_waiters() { return interruption_waiters_; }

    /// The steps of `settle`, for `handler_pool`, which also replies and drains. This one comes
    /// first, and returns true if the attempt was an early retry.
    bool on_failure(const delivery_attempt& attempt);
    /// False if the delivery has to keep its place in the order.
    bool try_defer(const delivery_attempt& attempt, bool was_early_retry);
    /// If every message fails, a pause keeps the handler from deferring the queue at full speed.
    bool pauses_after_deferral(bool has_failed_before, bool was_early_retry) const {
        return has_failed_before && !was_early_retry && held_.size() > 1;
    }
    /// Starts the pause before a delivery's requeue, and returns its end.
    time_point begin_pause(const delivery_attempt& attempt);
    /// Requeues a delivery now, unless the close has to. False if it is stale.
    bool requeue(delivery_id message);

    /// True if a delivery has failed, and is not settled yet.
    bool has_unsettled();
    /// Does `method`, an ack or a nack with `multiple`, for each delivery from `first` on that has
    /// not failed.
    template <class Method>
    settle_result settle_others(delivery_id first, Method method);
    /// The consumer has ended, or the broker has taken deliveries back.
    void on_consumer_interrupted();
    /// The consumer's end, with advice if a delivery that waited for its retry may have timed out.
    failure with_remedy(const failure& end) const;

  private:
    struct held_delivery {
        delivery_id id;
        time_point due;
        time_point earliest; ///< a success can bring `due` forward to this
        bool uses_prefetch = false;
        bool failed_early_retry = false; ///< so an outage is an unlikely cause
        bool is_brought_forward = false;
    };

    void settle_in_order(delivery_id message, time_point pause_end);
    void forget_settled();
    void requeue_due();
    bool count_early_retry(bool is_redelivered);
    void add(const held_delivery& added);
    void renew_prefetch_if_used_up();
    void arm_timer();

    std::shared_ptr<consumer_core> consumer_;
    run_options options_;
    std::vector<held_delivery> held_;
    std::vector<delivery_id> unsettled_; ///< all that have failed; some may be settled by now
    waiters<> interruption_waiters_;
    asio::steady_timer timer_;
    std::size_t early_retries_ = 0; ///< requeued before their time, and not handled again yet
    time_point holds_until_{};      ///< the end of the latest pause or deferral
    bool was_holding_at_end_ = false;
};

} // namespace taskwire::detail
