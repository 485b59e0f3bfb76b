#include <commands/schedule/recurrence.hpp>

#include <algorithm>
#include <format>

namespace taskwire::tools::schedule {

namespace {

using namespace std::chrono_literals;

/// The search for a match ends after this time. Within it, every date falls on every weekday at
/// least once, even 29 February around the year 2100, which is not a leap year.
constexpr std::chrono::years calendar_cycle{41};

bool matches_day(const cron_pattern& pattern, std::chrono::sys_days day) {
    const std::chrono::year_month_day date{day};
    const unsigned number{date.day()};
    const unsigned days_left =
        unsigned{(date.year() / date.month() / std::chrono::last).day()} - number;
    const unsigned weekday = std::chrono::weekday{day}.c_encoding();
    const auto in_week = [&](std::size_t week) {
        return pattern.weekdays[cron_pattern::nth_weekday(week, weekday)];
    };
    const bool by_date =
        pattern.days[number] || (days_left == 0 && pattern.days[cron_pattern::last_day]);
    const bool by_weekday = pattern.weekdays[weekday] || in_week((number + 6) / 7) ||
                            (days_left < 7 && in_week(cron_pattern::last_week));
    return pattern.months[unsigned{date.month()}] &&
           (pattern.takes_either_day ? by_date || by_weekday : by_date && by_weekday);
}

/// The first match from `earliest` on, or instant::max(). The argument and the result are local
/// times.
instant first_match(const cron_pattern& pattern, instant earliest) {
    auto time = std::chrono::ceil<std::chrono::minutes>(earliest);
    while (time < earliest + calendar_cycle) {
        const auto day = std::chrono::floor<std::chrono::days>(time);
        const auto hour = std::chrono::floor<std::chrono::hours>(time);
        if (!matches_day(pattern, day))
            time = day + 24h;
        else if (!pattern.hours[static_cast<std::size_t>((hour - day).count())])
            time = hour + 1h;
        else if (!pattern.minutes[static_cast<std::size_t>((time - hour).count())])
            time += 1min;
        else
            return time;
    }
    return instant::max();
}

/// The moment at which the local clock first reaches or passes the next match.
instant next_fixed_time(const cron_pattern& pattern, const zone& local, instant after) {
    instant reached = after + local.offset_at(after);
    if (const auto change = local.first_change(after - 24h, after))
        reached = std::max(reached, *change - 1s + local.offset_at(*change - 1s));
    const instant match = first_match(pattern, reached + 1s);
    instant search_start = std::max(after, match - 24h);
    while (const auto change =
               local.first_change(search_start, match - local.offset_at(search_start)))
        search_start = *change;
    return std::max(search_start, match - local.offset_at(search_start));
}

/// The next moment at which the local clock shows a match.
instant next_wildcard_time(const cron_pattern& pattern, const zone& local, instant after) {
    for (instant search_start = after + 1s; search_start < after + calendar_cycle;) {
        const std::chrono::seconds offset = local.offset_at(search_start);
        const instant candidate = first_match(pattern, search_start + offset) - offset;
        const auto change = local.first_change(search_start, candidate);
        if (!change)
            return candidate;
        search_start = *change;
    }
    return instant::max();
}

} // namespace

bool cron_pattern::ever_matches() const {
    return first_match(*this, instant{}) != instant::max();
}

instant recurrence::next(instant after) const {
    if (const auto* period = std::get_if<std::chrono::seconds>(&rule))
        return after - after.time_since_epoch() % *period + *period;
    const auto& pattern = std::get<cron_pattern>(rule);
    return pattern.is_fixed_time ? next_fixed_time(pattern, local, after)
                                 : next_wildcard_time(pattern, local, after);
}

std::string recurrence::canonical() const {
    if (const auto* period = std::get_if<std::chrono::seconds>(&rule))
        return std::to_string(period->count());
    const auto& pattern = std::get<cron_pattern>(rule);
    return std::format("{:x} {:x} {:x} {:x} {:x} {:d} {:d} {}", pattern.minutes.to_ullong(),
                       pattern.hours.to_ullong(), pattern.days.to_ullong(),
                       pattern.months.to_ullong(), pattern.weekdays.to_ullong(),
                       pattern.takes_either_day, pattern.is_fixed_time, local.name());
}

} // namespace taskwire::tools::schedule
