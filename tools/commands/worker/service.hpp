#pragma once

#include <common/io/escalate.hpp>
#include <common/io/wake_up.hpp>

#include <taskwire/connection.hpp>

#include <asio/co_spawn.hpp>

#include <chrono>
#include <concepts>
#include <utility>
#include <vector>

namespace taskwire::tools::worker {

/// A side job of the worker. A service derives from this class and adds a coroutine `run()`, which
/// handles the broker's errors itself and returns once is_stopped(). A service sends its requests
/// on side channels (see connections), so a request that hangs holds up no task and no other
/// service.
/// *Thread safety*: none; everything on the strand.
class service {
  protected:
    using clock = std::chrono::steady_clock;

    explicit service(const strand& executor) : timer_(executor) {}

    bool is_stopped() const { return is_stopped_; }
    /// Only run() may call this. The sleep ends early on wake(), a reconnect or a stop.
    asio::awaitable<void> sleep_until(clock::time_point deadline) {
        if (!is_stopped_)
            co_await timer_.wait_until(deadline);
    }
    asio::awaitable<void> sleep_for(clock::duration time) {
        return sleep_until(clock::now() + time);
    }
    asio::awaitable<void> sleep() { return sleep_until(clock::time_point::max()); }
    void wake() { timer_.now(); }

  private:
    friend class service_group;

    wake_up timer_;
    bool is_stopped_ = false;
};

/// Starts services one by one, and stops them together.
/// *Lifetimes*: the services are borrowed, and must outlive the run of the event loop.
class service_group {
  public:
    explicit service_group(strand executor) : strand_(std::move(executor)) {}

    template <std::derived_from<service> Service>
    void start(Service& added) {
        services_.push_back(&added);
        asio::co_spawn(strand_, added.run(), escalate);
    }
    void on_reconnected() {
        for (service* each : services_)
            each->wake();
    }
    /// Does not wait: a request that is in flight ends when its connection closes.
    void stop() {
        for (service* each : services_) {
            each->is_stopped_ = true;
            each->wake();
        }
    }

  private:
    strand strand_;
    std::vector<service*> services_;
};

} // namespace taskwire::tools::worker
