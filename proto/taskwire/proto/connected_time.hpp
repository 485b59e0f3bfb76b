#pragma once

#include <algorithm>
#include <utility>

#include <taskwire/types.hpp>

namespace taskwire::proto {

/// A time scale that stands still during a client's outages. It is told the time and reads no
/// clock.
class connected_time {
  public:
    time_point at(time_point now) const { return std::min(now, outage_start_) - outage_total_; }
    /// The start of the present outage on this scale; `time_point::min()` if there is none.
    time_point stopped_at() const { return outage_start_ == never ? time_point::min() : at(never); }

    /// Does nothing during an outage.
    void stop(time_point now) { outage_start_ = std::min(outage_start_, now); }
    /// Does nothing outside of an outage.
    void resume(time_point now) {
        outage_total_ += now - std::min(now, std::exchange(outage_start_, never));
    }

  private:
    time_point outage_start_ = never;
    duration outage_total_{};
};

} // namespace taskwire::proto
