#include <common/units/time_point.hpp>

#include <common/units/time_zone.hpp>

#include <algorithm>
#include <array>
#include <charconv>
#include <cstddef>
#include <ctime>
#include <format>

namespace taskwire::tools {

namespace {

/// A cursor that reads a text from its beginning; after a fault it reads nothing more.
class scanner {
  public:
    explicit scanner(std::string_view text) : rest_(text) {}

    /// Exactly `digit_count` digits, with a value from `min` to `max`.
    int number(std::size_t digit_count, int min, int max) {
        int value = 0;
        const std::string_view digits = rest_.substr(0, digit_count);
        const char* const end = digits.data() + digits.size();
        const bool is_number = digits.find_first_not_of("0123456789") == std::string_view::npos &&
                               std::from_chars(digits.data(), end, value).ec == std::errc{};
        is_good_ =
            is_good_ && digits.size() == digit_count && is_number && value >= min && value <= max;
        rest_.remove_prefix(digits.size());
        return value;
    }

    /// The digits of a fraction, as milliseconds; the rest is cut off.
    int fraction() {
        const std::size_t size = std::min(rest_.find_first_not_of("0123456789"), rest_.size());
        is_good_ = is_good_ && size > 0;
        std::string digits(rest_.substr(0, std::min<std::size_t>(size, 3)));
        digits.resize(3, '0');
        rest_.remove_prefix(size);
        return scanner(digits).number(3, 0, 999);
    }

    bool skips(char wanted) {
        const bool is_there = rest_.starts_with(wanted);
        rest_.remove_prefix(is_there ? 1 : 0);
        return is_there;
    }

    void expect(bool is_there) { is_good_ = is_good_ && is_there; }
    bool is_at_end() const { return rest_.empty(); }
    bool is_good() const { return is_good_; }

  private:
    std::string_view rest_;
    bool is_good_ = true;
};

/// The offset from UTC that follows a time. Returns false if there is none.
bool read_offset(scanner& from, std::chrono::minutes& out) {
    if (from.skips('Z'))
        return true;
    const bool is_east = from.skips('+');
    if (!is_east && !from.skips('-'))
        return false;
    const std::chrono::hours hours{from.number(2, 0, 23)};
    from.skips(':');
    const std::chrono::minutes offset = hours + std::chrono::minutes{from.number(2, 0, 59)};
    out = is_east ? offset : -offset;
    return true;
}

std::string format_calendar_time(const std::tm& fields, const char* pattern) {
    std::array<char, 64> text{};
    return {text.data(), std::strftime(text.data(), text.size(), pattern, &fields)};
}

} // namespace

std::expected<wall_time, std::string> parse_time_point(std::string_view text) {
    scanner from(text);
    std::tm parts{};
    parts.tm_year = from.number(4, 1970, 9999) - 1900;
    from.expect(from.skips('-'));
    parts.tm_mon = from.number(2, 1, 12) - 1;
    from.expect(from.skips('-'));
    parts.tm_mday = from.number(2, 1, 31);
    from.expect(from.skips('T') || from.skips(' '));
    parts.tm_hour = from.number(2, 0, 23);
    from.expect(from.skips(':'));
    parts.tm_min = from.number(2, 0, 59);
    std::chrono::milliseconds fraction{0};
    if (from.skips(':')) {
        parts.tm_sec = from.number(2, 0, 60);
        if (from.skips('.'))
            fraction = std::chrono::milliseconds{from.fraction()};
    }
    std::chrono::minutes offset{0};
    const bool is_local = !read_offset(from, offset);
    parts.tm_isdst = -1;
    const int day = parts.tm_mday;
    const std::time_t seconds = is_local ? std::mktime(&parts) : ::timegm(&parts);
    // The 31st of a shorter month becomes another day.
    if (!from.is_good() || !from.is_at_end() || parts.tm_mday != day)
        return std::unexpected(std::format("'{}' is not a time such as 2026-12-24T18:00Z", text));
    if (const std::string zone = is_local ? missing_time_zone() : ""; !zone.empty())
        return std::unexpected(std::format(
            "'{}' is a local time, but the time zone '{}' was not found; add an "
            "offset such as Z or +01:00, correct $TZ, or install tzdata (for a name such as "
            "US/Eastern, tzdata-legacy)",
            text, zone));
    return wall_time{std::chrono::seconds{seconds}} + fraction - offset;
}

std::string format_utc_time(std::time_t time_s, const char* pattern) {
    std::tm fields{};
    return ::gmtime_r(&time_s, &fields) ? format_calendar_time(fields, pattern)
                                        : std::to_string(time_s);
}

std::string format_local_time(std::time_t time_s, const char* pattern) {
    std::tm fields{};
    return ::localtime_r(&time_s, &fields) ? format_calendar_time(fields, pattern)
                                           : std::to_string(time_s);
}

} // namespace taskwire::tools
