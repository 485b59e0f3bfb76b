#pragma once

#include <common/console/reporter.hpp>
#include <common/task_format/format.hpp>
#include <queues/broker/control_channel.hpp>

#include <taskwire/client.hpp>

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>

namespace taskwire::tools {

/// Tracks which retry queues for high-priority tasks (see retry_priority) a work queue has. If such
/// a queue cannot be used, high-priority tasks wait in the normal retry queue, and a warning is
/// logged. There is no warning if the broker's version needs no separate queue.
/// *Lifetimes*: it must outlive its coroutines; the reporter is borrowed.
/// *Thread safety*: none; everything on the strand.
class high_priority_retries {
  public:
    high_priority_retries(std::string queue, bool may_create, reporter& log)
        : queue_(std::move(queue)), may_create_(may_create), log_(log) {}

    /// Finds or declares the high-priority retry queue for the delay `time`. Does nothing if
    /// is_prepared(time).
    /// *Errors*: throws taskwire::error if the broker or the retry queue is unavailable.
    asio::awaitable<void> prepare(client connection, std::chrono::milliseconds time);
    asio::awaitable<void> prepare(control_channel& control, std::chrono::milliseconds time);

    bool is_prepared(std::chrono::milliseconds time) const { return usable_.contains(time); }
    /// Call this when the retry queue for `time` has been deleted.
    void forget(std::chrono::milliseconds time) { usable_.erase(time); }

    /// Chooses the retry queue in which a task with this priority waits for `time`.
    retry_priority choose(std::chrono::milliseconds time,
                          std::optional<std::uint8_t> priority) const;

  private:
    template <class Connection>
    asio::awaitable<bool> provide(Connection& connection, broker_facts facts,
                                  std::chrono::milliseconds time);

    std::string queue_;
    bool may_create_;
    reporter& log_;
    std::map<std::chrono::milliseconds, bool> usable_;
};

} // namespace taskwire::tools
