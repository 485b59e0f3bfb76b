#pragma once

#include <map>
#include <set>
#include <vector>

#include <taskwire/detail/broker/delivery_order.hpp>
#include <taskwire/detail/handlers/consumer_port.hpp>

namespace taskwire::detail {

/// The failed deliveries of one consumer that wait for their requeue.
///
/// The broker requeues a message at the head of its queue, so other messages get through only while
/// the consumer holds it. A delivery that has failed repeatedly is therefore *deferred*: it is held
/// for longer, and does not count against the prefetch.
class requeue_schedule {
  public:
    requeue_schedule(const consumer_port& port, const run_options& options)
        : port_(port), options_(options) {}

    /// The number of deliveries that keeps all handlers busy.
    void set_demand(std::uint16_t count) { demand_ = count; }

    /// Call it for each failure. Returns true if the attempt counts as an early retry: that of a
    /// deferred delivery which was requeued ahead of time, because another message had succeeded.
    bool count_early_retry(bool is_redelivered);
    /// Defers a delivery, or else holds it for a pause. Returns the time until which its handler
    /// should pause.
    time_point add(const delivery& message, bool has_failed_before, bool was_early_retry);
    void add_at(delivery_id message, time_point due);
    /// When the next requeue is due.
    time_point deadline() const { return deadline_; }
    /// Requeues those that are due, or all if the consumer has ended.
    void requeue_due();
    void on_success(bool is_redelivered) {
        if (early_retries_ != 0 || !deferred_.empty()) [[unlikely]]
            bring_forward(is_redelivered);
    }

    bool is_empty() const { return held_.empty(); }
    bool contains(delivery_id message) const { return held_.contains(message); }
    /// The consumer holds a failed delivery until then.
    void note_hold(time_point end) { holds_until_ = std::max(holds_until_, end); }
    bool was_holding_at_end() const { return was_holding_at_end_; }

  private:
    struct deferred_delivery {
        delivery_id id;
        time_point due;
        time_point earliest; ///< a success can bring `due` forward to this
        bool uses_prefetch = false;
        bool failed_early_retry = false; ///< so an outage is an unlikely cause
        bool is_brought_forward = false;
    };

    void defer(const delivery& message, const failure_facts& facts, time_point pause_end,
               bool was_early_retry);
    void renew_prefetch_if_used_up();
    void bring_forward(bool is_redelivered);
    void hold(delivery_id message, time_point due);
    void requeue(delivery_id message);

    const consumer_port& port_;
    run_options options_;
    std::uint16_t demand_ = options_.concurrency;
    std::multimap<time_point, delivery_id> paused_; ///< by the time of their requeue
    std::vector<deferred_delivery> deferred_;
    std::set<delivery_id, delivery_order> held_; ///< the deliveries in `paused_` and `deferred_`
    time_point deadline_ = never;
    std::size_t early_retries_ = 0; ///< requeued before their time, and not handled again yet
    time_point holds_until_{};      ///< the end of the latest pause or deferral
    bool was_holding_at_end_ = false;
};

} // namespace taskwire::detail
