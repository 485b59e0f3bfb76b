#pragma once

#include <commands/schedule/zone.hpp>

#include <bitset>
#include <variant>

namespace taskwire::tools::schedule {

/// The local times that a cron expression selects. Source: crontab(5) and cron(8) of Vixie cron.
struct cron_pattern {
    using values = std::bitset<60>;

    static constexpr std::size_t last_day = 0;  // the bit in `days` that stands for `L`
    static constexpr std::size_t last_week = 6; // the `week` that means "last" in nth_weekday()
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
    /// True if neither day field starts with `*`. A day then needs to match only one of the two
    /// fields.
    bool takes_either_day = false;
    /// True if neither the minute nor the hour starts with `*`. If a clock change skips such a
    /// fixed time, the entry runs right after the change; if a clock change repeats the time, the
    /// entry runs once. Other patterns run whenever the local clock shows a match.
    bool is_fixed_time = false;

    /// False if the pattern selects only dates that do not exist, such as 30 February.
    bool ever_matches() const;
};

/// The times at which an entry runs: a cron pattern, for which ever_matches() must be true, or each
/// multiple of a period since 1970.
struct recurrence {
    std::variant<cron_pattern, std::chrono::seconds> rule;
    zone local = {};

    /// The first run later than `after`; instant::max() if clock changes skip every run.
    instant next(instant after) const;
    /// Returns a text that is the same for every spelling of a rule, such as `@daily` and `0 0 * *
    /// *`. Task ids are derived from this text, so its format must never change.
    std::string canonical() const;
};

} // namespace taskwire::tools::schedule
