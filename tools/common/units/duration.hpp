#pragma once

#include <chrono>
#include <expected>
#include <string>
#include <string_view>

namespace taskwire::tools {

/// Ten years. Far below what a clock can count in nanoseconds, so that adding it to now is safe.
inline constexpr std::chrono::milliseconds duration_max = std::chrono::hours{10 * 365 * 24};

/// Parses a duration from the command line: a whole number and one of ms, s, m, h, d, w, or several
/// such, the largest unit first: 1h30m.
/// *Units*: a number alone is seconds.
/// *Errors*: returns what is wrong.
std::expected<std::chrono::milliseconds, std::string> parse_duration(std::string_view text);

/// Likewise, but refuses 0.
std::expected<std::chrono::milliseconds, std::string>
parse_positive_duration(std::string_view text);

/// For people, in about three characters of precision: 180ms, 1.9s, 29s, 5m10s, 2h05m, 3d04h.
std::string format_duration(std::chrono::milliseconds duration);

/// The same value in the form that parse_duration takes: 250ms, 10s, 5m, 1h, 2d.
std::string spell_duration(std::chrono::milliseconds duration);

} // namespace taskwire::tools
