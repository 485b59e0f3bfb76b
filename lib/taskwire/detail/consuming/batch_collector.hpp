#pragma once

#include <algorithm>
#include <span>
#include <vector>

#include <asio/steady_timer.hpp>

#include <taskwire/detail/async/waiters.hpp>
#include <taskwire/message.hpp>
#include <taskwire/run_options.hpp>

namespace taskwire::detail {

/// Decides when a consumer's waiting deliveries make up a batch for `run_batches`.
///
/// They stay with the consumer until then, so a close, a drain and a lost connection treat them
/// like any other prefetched delivery.
/// *Lifetimes*: its consumer owns it.
/// *Thread safety*: only on the strand.
class batch_collector {
  public:
    using batch_waiters = waiters<std::vector<delivery>>;

    batch_collector(consumer_core& consumer, const batch_options& options);

    /// So many deliveries may wait, whatever the consumer's limits on their number and bytes.
    std::size_t capacity() const { return capacity_; }
    /// Makes room for twice the demand, so that batches can arrive while all handlers work.
    void reserve(std::uint16_t demand) { capacity_ = std::max(capacity_, std::size_t{2} * demand); }
    /// Sets the prefetch once a handler waits, and the present one is used up. No delivery can then
    /// cross the cancel of the old subscription, which a quorum queue would requeue out of order.
    void raise_prefetch_later(std::uint16_t count) { wanted_prefetch_ = count; }

    /// Calls back with the next batch, or with the consumer's end once no delivery is left.
    void next(operation_id operation, batch_waiters::done_callback done);
    /// The next batch as it is now; empty if no delivery is ready.
    std::vector<delivery> take();
    /// Returns a failed batch to the consumer. Each of its deliveries is then a batch of its own.
    void split(std::span<const delivery> batch);
    /// Call it whenever a batch may have become due.
    void serve_waiters();

    bool cancel(operation_id operation) { return waiters_.cancel(operation); }
    void abandon() { waiters_.abandon(); }

  private:
    bool is_single(delivery_id message) const;
    bool is_complete() const;
    time_point deadline() const;
    void raise_prefetch();
    void arm_timer();
    void on_timer();

    consumer_core& consumer_;
    batch_options options_;
    std::size_t capacity_ = 0;
    batch_waiters waiters_;
    time_point waiting_since_{}; ///< without a break, for any handler
    delivery_id last_single_;    ///< the deliveries up to this one are from batches that were split
    asio::steady_timer timer_;
    std::uint16_t wanted_prefetch_ = 0; ///< 0 unless it has yet to be raised
    bool is_raising_prefetch_ = false;  ///< an acknowledgement would let a delivery cross
    bool is_timer_armed_ = false;
};

} // namespace taskwire::detail
