#pragma once

#include <cstdint>
#include <expected>
#include <limits>
#include <string>
#include <string_view>

namespace taskwire::tools {

/// What a number of the command line may be.
struct number_range {
    std::uint64_t min = 1;
    std::uint64_t max = std::numeric_limits<std::uint64_t>::max();
};

/// Parses a whole number.
/// *Errors*: returns what is wrong.
std::expected<std::uint64_t, std::string> parse_number(std::string_view text, number_range range);

// Numbers for people.

/// In groups of three: 12 480.
std::string grouped(std::uint64_t number);

/// How many a second: 0.3/s, 42/s, 8.2k/s, 120k/s, 1.2M/s.
std::string format_rate(double count_per_s);

/// Decimal units, as networks and disks are sold: 800 B/s, 12.0 kB/s, 1.9 MB/s.
std::string format_byte_rate(double bytes_per_s);

} // namespace taskwire::tools
