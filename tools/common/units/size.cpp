#include <common/units/size.hpp>

#include <charconv>
#include <format>
#include <limits>

namespace taskwire::tools {

namespace {

/// The power of two that the suffix stands for, -1 if it is not one.
int suffix_shift(std::string_view suffix) {
    if (suffix.empty())
        return 0;
    if (suffix == "K" || suffix == "k")
        return 10;
    if (suffix == "M" || suffix == "m")
        return 20;
    return suffix == "G" || suffix == "g" ? 30 : -1;
}

} // namespace

std::expected<std::uint64_t, std::string> parse_size(std::string_view text) {
    std::uint64_t count = 0;
    const auto [after, status] = std::from_chars(text.data(), text.data() + text.size(), count);
    const int shift = suffix_shift(text.substr(static_cast<std::size_t>(after - text.data())));
    if (status == std::errc::invalid_argument || shift < 0)
        return std::unexpected(std::format("'{}' is not a size; write 4096, 64K, 16M or 2G", text));
    if (status != std::errc{} || count > std::numeric_limits<std::uint64_t>::max() >> shift)
        return std::unexpected(std::format("'{}' is too large", text));
    return count << shift;
}

std::string format_size(std::uint64_t size) {
    if (size < 1024)
        return std::format("{} byte{}", size, size == 1 ? "" : "s");
    constexpr std::string_view names[] = {"KiB", "MiB", "GiB", "TiB", "PiB", "EiB"};
    double value = static_cast<double>(size) / 1024.0;
    std::size_t i = 0;
    while (value >= 1024.0 && i + 1 < std::size(names)) {
        value /= 1024.0;
        ++i;
    }
    const std::string digits = std::format("{:.1f}", value);
    const std::string_view shown = digits;
    return std::format("{} {}", shown.ends_with(".0") ? shown.substr(0, shown.size() - 2) : shown,
                       names[i]);
}

std::string spell_size(std::uint64_t size) {
    for (const std::string_view suffix : {"G", "M", "K"})
        if (const std::uint64_t unit = std::uint64_t{1} << suffix_shift(suffix);
            size >= unit && size % unit == 0)
            return std::format("{}{}", size / unit, suffix);
    return std::to_string(size);
}

} // namespace taskwire::tools
