#pragma once

#include <common/units/duration.hpp>
#include <common/units/number.hpp>

#include <chrono>
#include <cstdint>
#include <expected>
#include <format>
#include <string>

namespace taskwire::tools {

struct typed_rate {
    std::uint64_t count = 1;
    std::chrono::milliseconds span{0};

    /// The time between two events, rounded up so that the rate is never exceeded.
    std::chrono::nanoseconds interval() const {
        const std::chrono::nanoseconds least{1};
        return (span - least) / static_cast<std::int64_t>(count) + least;
    }
};

/// `5min` gives `5m`, and `hour` gives `h`.
inline std::string shorten_unit(const std::string& time) {
    const std::size_t start = time.find_last_of("0123456789") + 1;
    const std::string unit = time.substr(start);
    for (const std::string word : {"sec", "second", "min", "minute", "hr", "hour", "day"})
        if (unit == word || unit == word + "s")
            return time.substr(0, start + 1);
    return time;
}

/// Parses `10/s`, `100/5min`, or a bare number, which means per second.
/// *Errors*: returns what is wrong.
inline std::expected<typed_rate, std::string> read_rate(const std::string& text) {
    const std::size_t slash = text.find('/');
    std::string time = slash == std::string::npos ? "s" : shorten_unit(text.substr(slash + 1));
    if (!time.empty() && time.find_first_of("0123456789") != 0)
        time.insert(time.begin(), '1');
    const auto count = parse_number(text.substr(0, slash), {1, 1'000'000'000});
    const auto span = parse_positive_duration(time);
    if (!count || !span)
        return std::unexpected(std::format("'{}' is not a rate such as 10/s, 30/m or 1/5s", text));
    const typed_rate rate{*count, *span};
    if (rate.interval() > std::chrono::days{1})
        return std::unexpected(std::format("'{}' is less than 1/d", text));
    return rate;
}

} // namespace taskwire::tools
