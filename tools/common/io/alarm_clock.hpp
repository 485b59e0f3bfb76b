#pragma once

#include <taskwire/asio.hpp>

#include <asio/steady_timer.hpp>

#include <system_error>
#include <utility>

namespace taskwire::tools {

/// A timer for the deadline of a machine that may be woken too early: it is set again only if
/// something is due earlier, so a deadline that moves on with each task costs nothing.
/// *Lifetimes*: it must outlive the run of its event loop. *Thread safety*: none.
template <class Timer>
class basic_alarm_clock {
  public:
    using time_point = typename Timer::time_point;

    explicit basic_alarm_clock(const asio::any_io_executor& executor) : timer_(executor) {}

    /// Calls `ring` at that time, unless it is set for an earlier one. time_point::max() is never.
    template <class Function>
    void ring_by(time_point when, Function ring) {
        if (when >= set_for_)
            return;
        set_for_ = when;
        timer_.expires_at(when);
        timer_.async_wait([this, ring = std::move(ring)](std::error_code replaced) {
            if (replaced || set_for_ == time_point::min())
                return;
            set_for_ = time_point::max();
            ring();
        });
    }
    /// For good; it lets the event loop end.
    void stop() {
        set_for_ = time_point::min();
        timer_.cancel();
    }

  private:
    Timer timer_;
    time_point set_for_ = time_point::max();
};

using alarm_clock = basic_alarm_clock<asio::steady_timer>;

} // namespace taskwire::tools
