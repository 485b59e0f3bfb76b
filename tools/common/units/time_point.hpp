#pragma once

#include <chrono>
#include <ctime>
#include <expected>
#include <string>
#include <string_view>

namespace taskwire::tools {

/// A time of the system clock, in milliseconds, so that even the year 9999 does not overflow.
using wall_time = std::chrono::sys_time<std::chrono::milliseconds>;

/// Parses a time from the command line: 2026-12-24T18:00Z, also with seconds, a blank for the T, or
/// an offset such as +01:00 for the Z. Without either it is the machine's local time, whose
/// zone must be installed.
/// *Errors*: returns what is wrong.
std::expected<wall_time, std::string> parse_time_point(std::string_view text);

/// Formats a time by a pattern of strftime(3). A time beyond the C library's calendar, such as a
/// foreign timestamp in nanoseconds, is given as its number.
/// *Units*: seconds since 1970.
std::string format_utc_time(std::time_t time_s, const char* pattern = "%FT%TZ");

/// Likewise, in the local time zone.
std::string format_local_time(std::time_t time_s, const char* pattern);

} // namespace taskwire::tools
