#pragma once

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <utility>

#include <taskwire/types.hpp>

namespace taskwire::proto {

/// Judges whether a program finishes the deliveries of a channel faster than a broker can send
/// them. Only then does the broker's work for each acknowledgement limit the rate, so that it pays
/// to let acknowledgements wait for each other. A slower program needs its prefetch refilled while
/// it works.
///
/// A *busy period* starts with a delivery that finds no other one unsettled. The time of these
/// periods is compared with what the broker needs for as many deliveries. The program's lead
/// carries over from one period to the next, so that a thread which wakes late does not count as a
/// slow handler.
class ack_pace {
  public:
    /// How long an acknowledgement waits by default. A delivery that has taken longer, and one that
    /// follows a longer pause, is never quick.
    static constexpr std::chrono::milliseconds delay{2};

    void begin_period(time_point now) {
        const bool follows_pause = now > std::exchange(counted_until_, now) + delay;
        quick_until_ = follows_pause ? time_point::min() : now + delay;
    }
    /// No delivery is quick until the next period.
    void give_up_period() { quick_until_ = time_point::min(); }

    /// Counts an acknowledgement of `count` deliveries, and returns whether they were quick.
    bool on_ack(std::size_t count, time_point now) {
        const duration spent = now - std::exchange(counted_until_, now);
        const duration earned = static_cast<duration::rep>(count) * delivery_time;
        lead_ = std::clamp(lead_ + earned - spent, -lead_max, lead_max);
        if (lead_ < duration::zero())
            give_up_period();
        return now <= quick_until_;
    }

  private:
    /// About what RabbitMQ needs to deliver a message and to settle it.
    static constexpr duration delivery_time = std::chrono::microseconds{40};
    static constexpr duration lead_max = std::chrono::milliseconds{1};

    duration lead_{};
    time_point counted_until_{};
    time_point quick_until_ = time_point::min();
};

} // namespace taskwire::proto
