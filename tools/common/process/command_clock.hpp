#pragma once

#include <asio/basic_waitable_timer.hpp>

#include <chrono>

namespace taskwire::tools {

/// The clock for the limits on commands. It is a steady clock that stands still while Ctrl-Z has
/// suspended them. Do not compare its times with those of steady_clock.
/// *Thread safety*: none.
class command_clock {
  public:
    using duration = std::chrono::steady_clock::duration;
    using time_point = std::chrono::steady_clock::time_point;

    static time_point now() { return std::chrono::steady_clock::now() - suspended_; }
    static void leave_out(duration suspension) { suspended_ += suspension; }

  private:
    static inline duration suspended_{0};
};

using command_timer = asio::basic_waitable_timer<command_clock>;

} // namespace taskwire::tools
