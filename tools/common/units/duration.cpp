#include <common/units/duration.hpp>

#include <charconv>
#include <cstdint>
#include <format>
#include <limits>
#include <utility>

namespace taskwire::tools {

namespace {

constexpr std::int64_t second_ms = 1000;
constexpr std::int64_t minute_ms = 60 * second_ms;
constexpr std::int64_t hour_ms = 60 * minute_ms;
constexpr std::int64_t day_ms = 24 * hour_ms;

constexpr std::pair<std::string_view, std::int64_t> units[] = {{"ms", 1},        {"s", second_ms},
                                                               {"m", minute_ms}, {"h", hour_ms},
                                                               {"d", day_ms},    {"w", 7 * day_ms}};

/// In milliseconds; 0 if there is no such unit.
std::int64_t size_of_unit(std::string_view name) {
    for (const auto& [unit, unit_ms] : units)
        if (name == unit)
            return unit_ms;
    return 0;
}

} // namespace

std::expected<std::chrono::milliseconds, std::string> parse_duration(std::string_view text) {
    std::chrono::milliseconds total{0};
    std::int64_t smallest_ms = std::numeric_limits<std::int64_t>::max(); // of the units so far
    std::string_view rest = text;
    do {
        std::uint64_t count = 0;
        const auto [after, status] = std::from_chars(rest.data(), rest.data() + rest.size(), count);
        const bool is_alone = rest.size() == text.size() && after == text.data() + text.size();
        rest.remove_prefix(static_cast<std::size_t>(after - rest.data()));
        const std::string_view unit = rest.substr(0, rest.find_first_of("0123456789"));
        rest.remove_prefix(unit.size());
        const std::int64_t unit_ms = is_alone ? second_ms : size_of_unit(unit);
        if (status == std::errc::invalid_argument || unit_ms == 0 || unit_ms >= smallest_ms) {
            return std::unexpected(
                std::format("'{}' is not a duration; write 250ms, 10s, 5m, 1h, 2d, 1h30m, or a "
                            "number of seconds",
                            text));
        }
        smallest_ms = unit_ms;
        const auto count_max = static_cast<std::uint64_t>((duration_max - total).count() / unit_ms);
        if (status != std::errc{} || count > count_max)
            return std::unexpected(std::format("'{}' is longer than ten years", text));
        total += std::chrono::milliseconds(static_cast<std::int64_t>(count) * unit_ms);
    } while (!rest.empty());
    return total;
}

std::expected<std::chrono::milliseconds, std::string>
parse_positive_duration(std::string_view text) {
    auto duration = parse_duration(text);
    if (duration && duration->count() == 0)
        return std::unexpected("must not be 0");
    return duration;
}

std::string format_duration(std::chrono::milliseconds duration) {
    const std::int64_t ms = duration.count();
    if (ms < second_ms)
        return std::format("{}ms", ms);
    if (ms < 9'950)
        return std::format("{:.1f}s", static_cast<double>(ms) / 1000.0);
    const std::int64_t s = (ms + 500) / 1000;
    if (s < 60)
        return std::format("{}s", s);
    if (s < 3600)
        return std::format("{}m{:02}s", s / 60, s % 60);
    const std::int64_t m = s / 60;
    if (m < 1440)
        return std::format("{}h{:02}m", m / 60, m % 60);
    return std::format("{}d{:02}h", m / 1440, m / 60 % 24);
}

std::string spell_duration(std::chrono::milliseconds duration) {
    const std::int64_t ms = duration.count();
    if (ms == 0)
        return "0";
    std::string_view name;
    std::int64_t factor_ms = 1;
    for (const auto& [unit, unit_ms] : units) {
        if (ms % unit_ms == 0) {
            name = unit;
            factor_ms = unit_ms;
        }
    }
    return std::format("{}{}", ms / factor_ms, name);
}

} // namespace taskwire::tools
