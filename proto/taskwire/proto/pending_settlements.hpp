#pragma once

#include <algorithm>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

namespace taskwire::proto {

/// An upper bound on the settlements of a channel that a quorum queue has not committed yet.
///
/// RabbitMQ forwards a settlement to the queue only while fewer than `forwarded_max` commands of
/// the channel are uncommitted there. It holds further ones back, and drops them if the channel
/// closes meanwhile. Commands are settlements, publishes, and the broker's own requeues of
/// deliveries that cross a cancel. Only basic.get, basic.consume and the basic.cancel of a live
/// consumer make the channel wait for a commit. Such a method is a *barrier*, for its own queue.
/// *Source*: RabbitMQ, rabbit_fifo_client.erl, enqueue/4, settle/3 and handle_ra_event.
class pending_settlements {
  public:
    static constexpr std::uint64_t forwarded_max = 32;

    void on_qos(std::uint16_t prefetch) { prefetch_ = prefetch; }
    /// The channel asks a queue for messages. `is_idle`: it has no consumer and nothing to settle.
    void on_source(std::string_view queue, bool is_idle) {
        if (is_idle && !may_be_held_back()) {
            queue_ = queue;
            has_several_queues_ = false;
        } else if (queue != queue_) {
            queue_.clear();
            has_several_queues_ = true;
        }
    }
    /// A queue renews a consumer's credit only for a settlement that it has committed.
    void on_consumer() { credit_ += consumer_credit(); }
    /// A basic.get has brought a message that needs a settlement.
    void on_got() { ++got_count_; }
    /// A message is published that may be routed to the queue.
    void on_publish() { ++publish_count_; }
    /// Records the cancellation of a consumer with `unsettled_count` unsettled deliveries. The
    /// queue may already have sent deliveries for the rest of its credit, which the broker then
    /// requeues.
    void on_crossing_cancel(std::uint64_t unsettled_count) {
        crossing_count_ =
            consumer_credit() - (prefetch_ == 0 ? 0 : std::min(unsettled_count, consumer_credit()));
    }
    void on_settlement() {
        count_ += 1 + std::exchange(crossing_count_, 0);
        publishes_ahead_ = overtaken_count_ + publish_count_;
    }
    /// At a barrier, the broker forwards the settlements that it has held back. Those of a consumer
    /// become one command, but each settlement of a basic.get is a command of its own, so these can
    /// cause later settlements to be held back. Publishes have a lower priority than the barrier,
    /// so they count as uncommitted until the next barrier.
    void on_barrier() {
        if (has_several_queues_)
            return;
        const bool is_held_back = may_be_held_back();
        count_ = is_held_back ? std::min({count_ + publishes_ahead_ - forwarded_max, count_,
                                          got_count_, forwarded_max})
                              : 0;
        overtaken_count_ = std::exchange(publish_count_, 0);
        publishes_ahead_ = is_held_back ? std::min(publishes_ahead_, overtaken_count_) : 0;
    }

    bool may_be_held_back() const {
        return std::min(count_, credit_ + got_count_) + publishes_ahead_ > forwarded_max;
    }
    std::uint16_t prefetch() const { return prefetch_; }
    bool has_gets() const { return got_count_ != 0; }
    /// The queue of the settlements; empty if they may be for several.
    const std::string& queue() const { return queue_; }

  private:
    std::uint64_t consumer_credit() const { return prefetch_ == 0 ? forwarded_max + 1 : prefetch_; }

    std::uint64_t count_ = 0;  ///< settlements since the last barrier
    std::uint64_t credit_ = 0; ///< the total prefetch of all consumers so far
    std::uint64_t got_count_ = 0;
    std::uint64_t crossing_count_ = 0;  ///< the next settlement adds these to `count_`
    std::uint64_t publish_count_ = 0;   ///< since the last barrier
    std::uint64_t overtaken_count_ = 0; ///< publishes between the last two barriers
    /// The publishes that may be uncommitted ahead of the last settlement.
    std::uint64_t publishes_ahead_ = 0;
    std::uint16_t prefetch_ = 0;
    bool has_several_queues_ = false;
    std::string queue_;
};

} // namespace taskwire::proto
