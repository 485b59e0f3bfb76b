#pragma once

#include <common/console/reporter.hpp>
#include <common/io/async_mutex.hpp>
#include <queues/broker/control_channel.hpp>

#include <chrono>
#include <functional>
#include <string>
#include <utility>
#include <vector>

namespace taskwire::tools::worker {

/// Keeps a worker's markers in the marker queue of one work queue; see lease_markers.hpp. A failure
/// is only logged, because a lease protects its task without a marker, too.
/// *Lifetimes*: it must outlive its coroutines; what it gets by reference is borrowed.
/// *Thread safety*: none; everything on the strand.
class marker_publisher {
  public:
    /// `id` distinguishes this worker's markers from those of others.
    marker_publisher(control_channel& control, std::string queue, std::string id,
                     std::chrono::milliseconds lease_time, reporter& log)
        : control_(control),
          queue_(std::move(queue)),
          id_(std::move(id)),
          lease_time_(lease_time),
          log_(log) {}

    /// Makes sure that a marker outlasts the copy that a lease queue has just confirmed.
    asio::awaitable<void> extend();
    /// Removes this worker's markers, so that nobody has to wait for them to expire. Does nothing
    /// if `has_leases` returns true.
    asio::awaitable<void> withdraw(std::function<bool()> has_leases);

  private:
    using clock = std::chrono::steady_clock;

    asio::awaitable<publish_outcome> publish(std::chrono::milliseconds time_to_live);
    asio::awaitable<bool> try_withdrawal();

    control_channel& control_;
    std::string queue_; // the work queue
    std::string id_;
    std::chrono::milliseconds lease_time_;
    reporter& log_;
    async_mutex mutex_;
    /// The latest marker covers the copies that are confirmed before this time.
    clock::time_point covers_until_;
    std::vector<clock::time_point> expiries_; // of the markers that are not withdrawn
};

} // namespace taskwire::tools::worker
