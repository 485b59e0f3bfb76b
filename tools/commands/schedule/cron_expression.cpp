#include <commands/schedule/cron_expression.hpp>

#include <commands/schedule/words.hpp>
#include <common/cli/usage_error.hpp>
#include <common/units/duration.hpp>
#include <common/units/number.hpp>

#include <algorithm>
#include <array>
#include <format>

namespace taskwire::tools::schedule {

namespace {

constexpr std::uint64_t last_sunday = 7;

struct cron_field {
    std::string_view name;
    number_range range;
    std::string_view words = {}; // the names of the values, starting at range.min
};

constexpr std::array<cron_field, 5> cron_fields{
    {{"minute", {0, 59}},
     {"hour", {0, 23}},
     {"day of month", {1, 31}},
     {"month",
      {1, 12},
      "january february march april may june july august september october november december"},
     {"day of week",
      {0, last_sunday},
      "sunday monday tuesday wednesday thursday friday saturday"}}};

constexpr const cron_field& day_field = cron_fields[2];
constexpr const cron_field& weekday_field = cron_fields[4];

constexpr std::array<std::pair<std::string_view, std::string_view>, 7> nicknames{
    {{"@hourly", "0 * * * *"},
     {"@daily", "0 0 * * *"},
     {"@midnight", "0 0 * * *"},
     {"@weekly", "0 0 * * 0"},
     {"@monthly", "0 0 1 * *"},
     {"@yearly", "0 0 1 1 *"},
     {"@annually", "0 0 1 1 *"}}};

std::uint64_t parse_value(std::string_view text, const cron_field& field) {
    std::uint64_t value = field.range.min;
    for (std::string_view words = field.words; !words.empty(); ++value)
        if (take_word(words).starts_with(in_lower_case(text)) && text.size() >= 3)
            return value;
    const auto number = parse_number(text, field.range);
    if (!number)
        throw usage_error(std::format(
            "{}: '{}' is not a number from {} to {}{}{:.3}", field.name, text, field.range.min,
            field.range.max, field.words.empty() ? "" : " or a name such as ", field.words));
    return *number;
}

/// Parses `*`, `5` or `1-5`. With a step, as in `5/10`, a single value means the range from that
/// value to the field's maximum.
number_range parse_range(std::string_view text, bool has_step, const cron_field& field) {
    if (text == "*")
        return field.range;
    const std::size_t dash = text.find('-', 1);
    const std::uint64_t first = parse_value(text.substr(0, dash), field);
    if (dash == std::string_view::npos)
        return {first, has_step ? field.range.max : first};
    const std::uint64_t last = parse_value(text.substr(dash + 1), field);
    if (first <= last)
        return {first, last};
    if (last == 0 && field.range.max == last_sunday)
        return {first, last_sunday};
    throw usage_error(std::format("{}: the range '{}' runs backwards; write {}-{},{}-{}",
                                  field.name, text, first, field.range.max, field.range.min, last));
}

/// Returns the cron_pattern bit for the day of month `L`, or for a day of week such as `mon#1`,
/// `5L` or `L5`. Returns nothing for an ordinary value.
std::optional<std::size_t> parse_relative_day(std::string_view text, const cron_field& field) {
    const std::string lowered = in_lower_case(text);
    if (&field == &day_field && lowered == "l")
        return cron_pattern::last_day;
    if (&field == &day_field && (lowered.starts_with("l-") || lowered.ends_with("-l")))
        throw usage_error(
            std::format("day of month: '{}' is not supported; L takes no offset or range", text));
    if (&field != &weekday_field)
        return std::nullopt;
    const std::size_t hash = text.find('#');
    const bool has_week = hash != std::string_view::npos;
    const auto week =
        has_week ? parse_number(text.substr(hash + 1), {1, 5}) : cron_pattern::last_week;
    if (lowered == "l" || !week)
        throw usage_error(std::format("day of week: '{}' is not like fri#1 to fri#5, or friL for "
                                      "the last Friday of the month",
                                      text));
    if (has_week)
        text = text.substr(0, hash);
    else if (text.ends_with('L') || (lowered.size() == 2 && lowered.ends_with('l')))
        text.remove_suffix(1);
    else if (lowered.size() == 2 && lowered.starts_with('l'))
        text.remove_prefix(1);
    else
        return std::nullopt;
    return cron_pattern::nth_weekday(*week, parse_value(text, field) % last_sunday);
}

cron_pattern::values parse_field(const std::string& text, const cron_field& field) {
    if (text.empty())
        throw usage_error(
            std::format("{} is missing: WHEN has five fields, as in '30 2 * * *'", field.name));
    const number_range steps{1, field.range.max - field.range.min + 1};
    const std::string list = text + ",";
    cron_pattern::values values;
    for (std::string_view rest = list; !rest.empty();) {
        std::string_view item = take_until(rest, ",");
        if (const auto day = parse_relative_day(item, field)) {
            values.set(*day);
            continue;
        }
        const bool has_step = item.contains('/');
        const number_range range = parse_range(take_until(item, "/"), has_step, field);
        const auto step = has_step ? parse_number(item, steps) : 1;
        if (!step)
            throw usage_error(std::format("{}: the step '{}' is not a number from 1 to {}; for "
                                          "other intervals use @every",
                                          field.name, item, steps.max));
        for (std::uint64_t value = range.min; value <= range.max; value += *step)
            values.set(value);
    }
    return values;
}

cron_pattern take_pattern(std::string_view& text) {
    std::array<cron_pattern::values, cron_fields.size()> values;
    std::array<bool, cron_fields.size()> is_wildcard{};
    for (std::size_t field = 0; field < cron_fields.size(); ++field) {
        std::string word(take_word(text));
        if (word == "?" && &cron_fields[field] != &day_field &&
            &cron_fields[field] != &weekday_field)
            throw usage_error(std::format("{}: '?' is only for days; WHEN has five fields, without "
                                          "seconds or a year",
                                          cron_fields[field].name));
        if (word == "?")
            word = "*";
        values[field] = parse_field(word, cron_fields[field]);
        is_wildcard[field] = word.starts_with('*');
    }
    cron_pattern pattern{.minutes = values[0],
                         .hours = values[1],
                         .days = values[2],
                         .months = values[3],
                         .weekdays = values[4],
                         .takes_either_day = !is_wildcard[2] && !is_wildcard[4],
                         .is_fixed_time = !is_wildcard[0] && !is_wildcard[1]};
    if (pattern.weekdays[last_sunday])
        pattern.weekdays.reset(last_sunday).set(0);
    if (!pattern.ever_matches())
        throw usage_error("day of month: that month has no such day, so the entry would never run");
    return pattern;
}

std::chrono::seconds parse_period(std::string_view text) {
    const auto time = parse_positive_duration(in_lower_case(text));
    if (!time || *time != std::chrono::floor<std::chrono::seconds>(*time))
        throw usage_error(std::format(
            "@every: '{}' is not a time in whole seconds, such as 1s, 5m or 1h30m", text));
    return std::chrono::floor<std::chrono::seconds>(*time);
}

/// Rewrites one item of the day-of-week field, such as `2-6` or `6#1`, with day names in place of
/// the numbers. The numbers are read as in Quartz, where 1 is Sunday. Returns nothing if the item
/// has the number 0, which Quartz lacks.
std::optional<std::string> name_quartz_days(std::string_view item) {
    constexpr std::string_view names = "sunmontuewedthufrisat";
    const std::string_view suffix = item.substr(std::min(item.find_first_of("/#"), item.size()));
    std::string_view days = item.substr(0, item.size() - suffix.size());
    const bool is_open_range = suffix.starts_with('/') && !days.contains('-');
    std::string result;
    while (!days.empty()) {
        const std::string_view day = take_until(days, "-");
        const std::size_t digit = day.find_first_of("1234567");
        if (digit == std::string_view::npos && day.contains('0'))
            return std::nullopt;
        if (digit == std::string_view::npos) {
            result += day;
        } else {
            result += names.substr(3 * static_cast<std::size_t>(day[digit] - '1'), 3);
            result += day.find_first_of("Ll") != std::string_view::npos ? "L" : "";
            // Quartz ends an open range such as `2/2` on Saturday, whereas taskwire would include
            // Sunday.
            result += is_open_range ? "-sat" : "";
        }
        result += days.empty() ? "" : "-";
    }
    return result.append(suffix);
}

} // namespace

std::string check_weekday_numbers(const std::string& expression) {
    if (!expression.contains('?'))
        return {};
    const std::size_t start = expression.rfind(' ') + 1;
    const std::string_view weekdays = std::string_view(expression).substr(start);
    std::string named = expression.substr(0, start);
    for (std::string_view rest = weekdays; !rest.empty();) {
        const auto item = name_quartz_days(take_until(rest, ","));
        if (!item)
            return {};
        named += *item + (rest.empty() ? "" : ",");
    }
    if (named == expression)
        return {};
    std::string as_cron = expression;
    std::ranges::replace(as_cron, '?', '*');
    return std::format("day of week: '{}' is ambiguous beside '?'; write '{}' if 1 is Sunday, as "
                       "in Quartz, or '{}' if 1 is Monday",
                       weekdays, named, as_cron);
}

recurrence take_recurrence(std::string_view& text, const zone& local) {
    skip_blanks(text);
    if (!text.starts_with('@'))
        return {take_pattern(text), local};
    const std::string_view word = take_word(text);
    if (in_lower_case(word) == "@every")
        return {parse_period(take_word(text)), local};
    for (auto [nickname, fields] : nicknames)
        if (in_lower_case(word) == nickname)
            return {take_pattern(fields), local};
    throw usage_error(std::format(
        "'{}' is not one of @hourly, @daily, @weekly, @monthly, @yearly and @every TIME", word));
}

bool may_continue(std::string_view expression, const std::string& word) {
    const std::string first = in_lower_case(take_word(expression));
    if (first == "@every") {
        const bool lacks_unit =
            take_word(expression).find_first_not_of("0123456789") == std::string::npos;
        for (std::string_view units = "seconds secs minutes mins hours hrs days weeks";
             !units.empty();)
            if (take_word(units).starts_with(in_lower_case(word)) && lacks_unit)
                return true;
        return parse_duration(in_lower_case(word)).has_value();
    }
    try {
        return !first.starts_with('@') && word.find_first_of("#Ll") == std::string::npos &&
               parse_field(word, weekday_field).any();
    } catch (const usage_error&) {
        return false;
    }
}

bool is_nth_weekday(std::string_view word) {
    try {
        return parse_relative_day(word, weekday_field).has_value();
    } catch (const usage_error&) {
        return false;
    }
}

} // namespace taskwire::tools::schedule
