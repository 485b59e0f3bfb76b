#include <common/units/number.hpp>

#include <algorithm>
#include <charconv>
#include <format>

namespace taskwire::tools {

std::expected<std::uint64_t, std::string> parse_number(std::string_view text, number_range range) {
    std::uint64_t value = 0;
    const char* const end = text.data() + text.size();
    const auto [stop, fault] = std::from_chars(text.data(), end, value);
    if (fault == std::errc{} && stop == end && value >= range.min && value <= range.max)
        return value;
    return std::unexpected(
        range.max == number_range{}.max
            ? std::format("'{}' is not a number of at least {}", text, range.min)
            : std::format("'{}' is not a number from {} to {}", text, range.min, range.max));
}

std::string grouped(std::uint64_t number) {
    std::string digits = std::to_string(number);
    for (std::size_t end = digits.size(); end > 3; end -= 3)
        digits.insert(end - 3, 1, ' ');
    return digits;
}

std::string format_rate(double count_per_s) {
    const double rate = std::max(count_per_s, 0.0);
    if (rate < 0.05)
        return "0/s";
    // The limits lie where the shorter form would round up to the next: 9.96 is 10, not 10.0.
    if (rate < 9.95)
        return std::format("{:.1f}/s", rate);
    if (rate < 999.5)
        return std::format("{:.0f}/s", rate);
    if (rate < 99'950.0)
        return std::format("{:.1f}k/s", rate / 1e3);
    return rate < 999'500.0 ? std::format("{:.0f}k/s", rate / 1e3)
                            : std::format("{:.1f}M/s", rate / 1e6);
}

std::string format_byte_rate(double bytes_per_s) {
    const double rate = std::max(bytes_per_s, 0.0);
    if (rate < 999.5)
        return std::format("{:.0f} B/s", rate);
    if (rate < 999'950.0)
        return std::format("{:.1f} kB/s", rate / 1e3);
    return rate < 999'950'000.0 ? std::format("{:.1f} MB/s", rate / 1e6)
                                : std::format("{:.1f} GB/s", rate / 1e9);
}

} // namespace taskwire::tools
