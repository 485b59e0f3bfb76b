#pragma once

#include <algorithm>
#include <chrono>

#include <taskwire/types.hpp>

/// Arithmetic for times that a program chooses. The clock counts nanoseconds, so a plain conversion
/// of `milliseconds::max()` overflows.
namespace taskwire::proto {

/// `time` in the clock's unit, limited to the range from zero to `duration::max()`.
template <class Rep, class Period>
constexpr duration saturating_cast(std::chrono::duration<Rep, Period> time) {
    using unit = std::chrono::duration<duration::rep, Period>;
    constexpr auto longest = std::chrono::duration_cast<unit>(duration::max());
    return time >= longest ? duration::max() : duration{std::max<unit>(time, unit::zero())};
}

/// `never` if the clock does not reach so far.
template <class Rep, class Period>
constexpr time_point saturating_add(time_point start, std::chrono::duration<Rep, Period> time) {
    const duration span = saturating_cast(time);
    return start >= never - span ? never : start + span;
}

} // namespace taskwire::proto
