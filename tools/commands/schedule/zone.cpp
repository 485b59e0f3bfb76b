#include <commands/schedule/zone.hpp>

#include <common/cli/usage_error.hpp>
#include <common/units/time_point.hpp>
#include <common/units/time_zone.hpp>

#include <algorithm>
#include <cstdlib>
#include <ctime>
#include <format>

namespace taskwire::tools::schedule {

instant current_time() {
    return std::chrono::floor<std::chrono::seconds>(std::chrono::system_clock::now());
}

std::string format_utc(instant time) {
    return format_utc_time(time.time_since_epoch().count());
}

zone zone::named(std::string_view name) {
    zone result;
    result.name_ = find_time_zone(name);
    // The zones in right/ are refused, because they expect a clock that counts leap seconds.
    if (result.name_.empty() || result.name_.starts_with("right/"))
        throw usage_error(std::format(
            "unknown time zone '{}'; use a name such as Europe/Berlin, or install tzdata "
            "(for a name such as US/Eastern, tzdata-legacy)",
            name));
    return result;
}

void zone::select() const {
    const char* const selected = std::getenv("TZ");
    if (selected == nullptr || selected != name_)
        ::setenv("TZ", name_.c_str(), 1);
    ::tzset();
}

/// Switches $TZ to UTC, because the C library rereads a zone's file only when $TZ changes.
void zone::forget_rules() {
    zone().select();
}

std::chrono::seconds zone::offset_at(instant time) const {
    if (name_ == "UTC")
        return {};
    select();
    const std::time_t time_s = time.time_since_epoch().count();
    std::tm fields{};
    ::localtime_r(&time_s, &fields);
    return std::chrono::seconds{fields.tm_gmtoff};
}

/// The C library cannot list clock changes, so this steps forward a day at a time and then bisects.
/// The search assumes that no change is undone within a day.
std::optional<instant> zone::first_change(instant after, instant until) const {
    const std::chrono::seconds offset = offset_at(after);
    instant changed = after;
    while (offset_at(changed) == offset) {
        if (changed >= until)
            return std::nullopt;
        after = changed;
        changed = std::min(until, after + std::chrono::days{1});
    }
    while (changed - after > std::chrono::seconds{1}) {
        const instant middle = after + (changed - after) / 2;
        (offset_at(middle) == offset ? after : changed) = middle;
    }
    return changed;
}

std::string zone::format(instant time) const {
    const std::chrono::seconds offset = offset_at(time);
    const std::time_t wall_clock_s = (time + offset).time_since_epoch().count();
    return std::format("{}{}{} {}", format_utc_time(wall_clock_s, "%FT%T"),
                       offset.count() < 0 ? '-' : '+',
                       format_utc_time(std::chrono::abs(offset).count(), "%R"),
                       format_utc_time(wall_clock_s, "%a"));
}

} // namespace taskwire::tools::schedule
