#pragma once

#include <schedule/zone.hpp>

namespace taskwire::tools::schedule {

inline constexpr std::chrono::seconds clock_tolerance{5};

/// The broker has read its clock between two readings of this machine's.
struct clock_reading {
    instant before;
    instant broker;
    instant after;
};

/// What to add to this machine's time. The history cannot tell a fast clock from an outage, so the
/// broker's clock decides. A slow answer proves nothing, and never makes a run early.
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

} // namespace taskwire::tools::schedule
