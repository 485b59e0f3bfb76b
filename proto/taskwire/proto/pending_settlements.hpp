#pragma once

#include <algorithm>
#include <cstdint>
#include <string>
#include <string_view>

namespace taskwire::proto {

/// An upper bound on the settlements of a channel that a quorum queue has not committed yet.
///
/// RabbitMQ forwards up to `forwarded_max` settlements to the queue. It holds further ones back
/// until the queue has committed the first, and drops them if the channel closes meanwhile. Only
/// basic.get, basic.consume and the basic.cancel of a live consumer make the channel wait for a
/// commit. Such a method is a *barrier*, for its own queue.
/// *Source*: RabbitMQ, rabbit_fifo_client.erl, settle/3 and handle_ra_event.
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
    void on_consumer() { credit_ += prefetch_ == 0 ? forwarded_max + 1 : prefetch_; }
    /// A basic.get has brought a message that needs a settlement.
    void on_got() { ++got_count_; }
    void on_settlement() { ++count_; }
    /// The broker now forwards what it has held back: the settlements of a consumer as one, but
    /// those of gets one by one, so that they can hold later ones back.
    void on_barrier() {
        if (!has_several_queues_)
            count_ = may_be_held_back()
                         ? std::min({count_ - forwarded_max, got_count_, forwarded_max})
                         : 0;
    }

    bool may_be_held_back() const { return std::min(count_, credit_ + got_count_) > forwarded_max; }
    bool has_gets() const { return got_count_ != 0; }
    /// The queue of the settlements; empty if they may be for several.
    const std::string& queue() const { return queue_; }

  private:
    std::uint64_t count_ = 0;  ///< settlements since the last barrier
    std::uint64_t credit_ = 0; ///< the total prefetch of all consumers so far
    std::uint64_t got_count_ = 0;
    std::uint16_t prefetch_ = 0;
    bool has_several_queues_ = false;
    std::string queue_;
};

} // namespace taskwire::proto
