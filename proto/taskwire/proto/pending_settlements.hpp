#pragma once

#include <algorithm>
#include <cstdint>

namespace taskwire::proto {

/// An upper bound on the settlements of a channel that a quorum queue has not committed yet.
///
/// RabbitMQ forwards up to `forwarded_max` settlements to the queue. It holds further ones back
/// until the queue has committed the first, and drops them if the channel closes meanwhile. Only
/// basic.get, basic.consume and the basic.cancel of a live consumer make the channel wait for a
/// commit.
/// *Source*: RabbitMQ, rabbit_fifo_client.erl, settle/3 and handle_ra_event.
class pending_settlements {
  public:
    static constexpr std::uint64_t forwarded_max = 32;

    void on_qos(std::uint16_t prefetch) { prefetch_ = prefetch; }
    /// A queue renews a consumer's credit only for a settlement that it has committed.
    void on_consumer() { credit_ += prefetch_ == 0 ? forwarded_max + 1 : prefetch_; }
    void on_settlement() { ++count_; }
    /// Call it for a method that makes the broker await a commit before it reads the next one.
    void on_barrier() { count_ = 0; }

    bool may_be_held_back() const { return std::min(count_, credit_) > forwarded_max; }

  private:
    std::uint64_t count_ = 0;  ///< settlements since the last barrier
    std::uint64_t credit_ = 0; ///< the total prefetch of all consumers so far
    std::uint16_t prefetch_ = 0;
};

} // namespace taskwire::proto
