#include <commands/schedule/zone.hpp>

#include <common/cli/usage_error.hpp>
#include <common/units/time_zone.hpp>

#include <fmt/chrono.h>

#include <algorithm>
#include <cstdlib>
#include <ctime>

namespace taskwire::tools::schedule {

instant current_time() {
    return std::chrono::floor<std::chrono::seconds>(std::chrono::system_clock::now());
}

std::string format_utc(instant time) {
    return fmt::format("{:%FT%TZ}", fmt::gmtime(time.time_since_epoch().count()));
}

zone zone::named(std::string_view name) {
    zone result;
    result.name_ = find_time_zone(name);
    // The zones in right/ are refused, because they expect a clock that counts leap seconds.
    if (result.name_.empty() || result.name_.starts_with("right/"))
        throw usage_error(fmt::format(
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
    return std::chrono::seconds{fmt::localtime(time.time_since_epoch().count()).tm_gmtoff};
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
    return fmt::format("{0:%FT%T}{1}{2:%R} {0:%a}",
                       fmt::gmtime((time + offset).time_since_epoch().count()),
                       offset.count() < 0 ? '-' : '+', std::chrono::abs(offset));
}

} // namespace taskwire::tools::schedule
