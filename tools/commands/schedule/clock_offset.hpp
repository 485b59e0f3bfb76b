#pragma once

#include <commands/schedule/zone.hpp>

namespace taskwire::tools::schedule {

inline constexpr std::chrono::seconds clock_tolerance{5};

/// A reading of the broker's clock, taken between two readings of this machine's clock.
struct clock_reading {
    instant before;
    instant broker;
    instant after;
};

/// Returns the offset to add to this machine's time to get the broker's time. Schedulers follow the
/// broker's clock because, in the history, a fast local clock looks like an outage.
///
/// The `current` offset is kept if it fits the reading within clock_tolerance, so a slow answer
/// alone changes nothing. A new offset is measured from `reading.after`, so a slow answer never
/// makes a run early.
inline std::chrono::seconds clock_offset(const clock_reading& reading,
                                         std::chrono::seconds current) {
    const auto fits = [&reading](std::chrono::seconds offset) {
        return reading.before + offset - clock_tolerance <= reading.broker &&
               reading.broker <= reading.after + offset + clock_tolerance;
    };
    if (fits(current))
        return current;
    return fits({}) ? std::chrono::seconds{} : reading.broker - reading.after;
}

/// Decides when to read the broker's clock: on each new connection, after this machine's clock has
/// jumped, in each turn while the two clocks disagree, and otherwise once an hour.
class clock_tracker {
  public:
    using steady_time = std::chrono::steady_clock::time_point;

    /// The offset to add to this machine's time to get the broker's time.
    std::chrono::seconds offset() const { return offset_; }
    /// True from a jump of this machine's clock until the broker's clock has been read. During that
    /// time, the scheduler cannot know which runs are due.
    bool has_stepped() const { return has_stepped_; }
    bool needs_reading(steady_time now) const { return has_stepped_ || now >= read_again_at_; }

    void on_connected() { read_again_at_ = {}; }

    /// Returns how far this machine's clock has jumped since the last call.
    std::chrono::seconds observe(std::chrono::system_clock::time_point wall, steady_time now) {
        const std::chrono::nanoseconds lead = wall.time_since_epoch() - now.time_since_epoch();
        const auto step = std::chrono::round<std::chrono::seconds>(lead - lead_.value_or(lead));
        lead_ = lead;
        if (step != std::chrono::seconds{}) {
            has_stepped_ = true;
            stepped_at_ = now;
        }
        return step;
    }

    /// `reading` is empty if the broker did not answer. Returns the change of offset().
    std::chrono::seconds on_reading(const std::optional<clock_reading>& reading,
                                    steady_time asked_at) {
        if (asked_at < stepped_at_)
            return {};
        const std::chrono::seconds before = offset_;
        if (reading)
            offset_ = clock_offset(*reading, offset_);
        else if (has_stepped_)
            offset_ = {}; // the step may have corrected the clock
        has_stepped_ = false;
        const bool disagrees = reading && offset_ != std::chrono::seconds{};
        read_again_at_ = disagrees ? asked_at : asked_at + std::chrono::hours{1};
        return offset_ - before;
    }

  private:
    std::chrono::seconds offset_{0};
    std::optional<std::chrono::nanoseconds> lead_; // system clock minus steady clock
    steady_time stepped_at_;
    steady_time read_again_at_;
    bool has_stepped_ = false;
};

} // namespace taskwire::tools::schedule
