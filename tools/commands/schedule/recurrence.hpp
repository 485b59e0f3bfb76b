#pragma once

#include <commands/schedule/zone.hpp>

#include <bitset>
#include <variant>

namespace taskwire::tools::schedule {

/// The local times that a cron expression selects. Source: crontab(5) and cron(8) of Vixie cron.
struct cron_pattern {
    using values = std::bitset<60>;

    static constexpr std::size_t last_day = 0;  // in `days`
    static constexpr std::size_t last_week = 6; // for nth_weekday()
    /// The bit in `weekdays` for the first to fifth `weekday` of a month, or with `last_week` for
    /// the last one.
    static constexpr std::size_t nth_weekday(std::size_t week, std::size_t weekday) {
        return 8 * week + weekday;
    }

    values minutes;
    values hours;
    values days;
    values months;
    values weekdays; // 0 is Sunday
    /// Neither day field starts with `*`, so a day needs to match only one of them.
    bool takes_either_day = false;
    /// Neither the minute nor the hour starts with `*`. If a clock change skips such a time, it
    /// runs after the gap; if one repeats it, it runs once. Other patterns follow the clock.
    bool is_fixed_time = false;

    /// False for a date such as 30 February.
    bool ever_matches() const;
};

/// When an entry runs: by a pattern that ever_matches(), or at each multiple of a period.
struct recurrence {
    std::variant<cron_pattern, std::chrono::seconds> rule;
    zone local = {};

    /// The first run later than `after`; instant::max() if clock changes skip every run.
    instant next(instant after) const;
    /// The same text for every spelling of a rule. Task ids depend on it, so it never changes.
    std::string canonical() const;
};

} // namespace taskwire::tools::schedule
