#pragma once

#include <taskwire/asio.hpp>

#include <asio/redirect_error.hpp>
#include <asio/steady_timer.hpp>

#include <chrono>
#include <system_error>

namespace taskwire::tools {

/// An event that lets a coroutine wait for a call of now(), or until a given time. Several may
/// wait() at once, but wait_for() and wait_until() allow no other waiter.
/// *Thread safety*: none.
class wake_up {
  public:
    explicit wake_up(const asio::any_io_executor& executor) : timer_(executor, never) {}

    /// Wakes all that are waiting. A later wait() waits for the next call.
    void now() { timer_.cancel(); }

    asio::awaitable<void> wait() {
        if (timer_.expiry() != never) // to set it again would wake the others
            timer_.expires_at(never);
        co_await sleep();
    }
    asio::awaitable<void> wait_for(std::chrono::milliseconds at_most) {
        timer_.expires_after(at_most);
        co_await sleep();
    }
    asio::awaitable<void> wait_until(asio::steady_timer::time_point when) {
        timer_.expires_at(when);
        co_await sleep();
    }

  private:
    static constexpr auto never = asio::steady_timer::time_point::max();

    asio::awaitable<void> sleep() {
        std::error_code woken; // before the given time
        co_await timer_.async_wait(asio::redirect_error(asio::use_awaitable, woken));
    }

    asio::steady_timer timer_;
};

} // namespace taskwire::tools
