#pragma once

#include <memory>
#include <vector>

#include <asio/steady_timer.hpp>

#include <taskwire/detail/consuming/consumer_core.hpp>
#include <taskwire/detail/consuming/retry_pause.hpp>

namespace taskwire::detail {

/// The deliveries of one consumer whose handler has thrown, and that wait for their requeue.
/// `consumer::run` and `loop_client` both use it.
///
/// The broker requeues a message at the head of its queue, so other messages get through only while
/// the consumer holds it. A delivery that has failed repeatedly is therefore *deferred*: it is held
/// for longer, and does not count against the prefetch.
/// *Thread safety*: only on the strand.
class failed_deliveries : public std::enable_shared_from_this<failed_deliveries> {
  public:
    failed_deliveries(std::shared_ptr<consumer_core> consumer, const run_options& options)
        : consumer_(std::move(consumer)), options_(options), timer_(consumer_->get_strand()) {}

    /// Call one of these two whenever a handler ends. True if the attempt was an early retry.
    bool on_failure(bool is_redelivered) { return count_early_retry(is_redelivered); }
    void on_success(bool is_redelivered);

    const run_options& options() const { return options_; }
    std::size_t size() const { return held_.size(); }
    bool holds(delivery_id message) const;
    /// Starts the pause before a delivery's requeue, and returns its end.
    time_point begin_pause(const delivery_attempt& attempt);
    /// False if the delivery has to keep its place in the order.
    bool try_defer(const delivery_attempt& attempt, bool was_early_retry);
    /// Requeues a delivery after its pause, without deferring it.
    void hold(const delivery_attempt& attempt);
    /// Requeues a delivery now, unless the close has to. False if it is stale.
    bool requeue(delivery_id message);
    /// Requeues those that are due, or all if the consumer has ended, and forgets stale ones.
    void requeue_due();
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

    bool count_early_retry(bool is_redelivered);
    void add(const held_delivery& added);
    void renew_prefetch_if_used_up();
    void arm_timer();

    std::shared_ptr<consumer_core> consumer_;
    run_options options_;
    std::vector<held_delivery> held_;
    asio::steady_timer timer_;
    std::size_t early_retries_ = 0; ///< requeued before their time, and not handled again yet
    time_point holds_until_{};      ///< the end of the latest pause or deferral
    bool was_holding_at_end_ = false;
};

} // namespace taskwire::detail
