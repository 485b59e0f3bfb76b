#include <schedule/crontab.hpp>

#include <cli/option_value.hpp>
#include <cli/usage_error.hpp>
#include <task_format/format.hpp>
#include <units/duration.hpp>
#include <units/number.hpp>

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <map>

namespace taskwire::tools::schedule {

namespace {

constexpr std::string_view blanks = " \t";
constexpr std::string_view quotes = "'\"";
constexpr std::size_t key_size = 16;
constexpr std::uint64_t last_sunday = 7;

struct cron_field {
    std::string_view name;
    number_range range;
    std::string_view words = {}; // for the values from range.min on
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

constexpr std::array<std::pair<std::string_view, std::string_view>, 7> nicknames{
    {{"@hourly", "0 * * * *"},
     {"@daily", "0 0 * * *"},
     {"@midnight", "0 0 * * *"},
     {"@weekly", "0 0 * * 0"},
     {"@monthly", "0 0 1 * *"},
     {"@yearly", "0 0 1 1 *"},
     {"@annually", "0 0 1 1 *"}}};

void skip_blanks(std::string_view& text) {
    text.remove_prefix(std::min(text.find_first_not_of(blanks), text.size()));
}

/// Removes and returns what comes before the first of `separators`, and removes that, too.
std::string_view take_until(std::string_view& text, std::string_view separators) {
    const std::string_view part = text.substr(0, text.find_first_of(separators));
    text.remove_prefix(std::min(part.size() + 1, text.size()));
    return part;
}

std::string_view take_word(std::string_view& text) {
    skip_blanks(text);
    const std::string_view word = take_until(text, blanks);
    skip_blanks(text);
    return word;
}

std::string in_lower_case(std::string_view text) {
    std::string word(text);
    for (char& c : word)
        c = c >= 'A' && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c;
    return word;
}

std::uint64_t parse_value(std::string_view text, const cron_field& field) {
    std::uint64_t value = field.range.min;
    for (std::string_view words = field.words; !words.empty(); ++value)
        if (take_word(words).starts_with(in_lower_case(text)) && text.size() >= 3)
            return value;
    if (!parse_number(text, field.range, value).empty())
        throw usage_error(fmt::format(
            "{}: '{}' is not a number from {} to {}{}{:.3}", field.name, text, field.range.min,
            field.range.max, field.words.empty() ? "" : " or a name such as ", field.words));
    return value;
}

/// `*`, `5` or `1-5`. Before a step, `5` extends to the end of the field's range.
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
    throw usage_error(fmt::format("{}: the range '{}' runs backwards; write {}-{},{}-{}",
                                  field.name, text, first, field.range.max, field.range.min, last));
}

cron_pattern::values parse_field(const std::string& text, const cron_field& field) {
    if (text.empty())
        throw usage_error(
            fmt::format("{} is missing: WHEN has five fields, as in '30 2 * * *'", field.name));
    const number_range steps{1, field.range.max - field.range.min + 1};
    const std::string list = text + ",";
    cron_pattern::values values;
    for (std::string_view rest = list; !rest.empty();) {
        std::string_view item = take_until(rest, ",");
        const bool has_step = item.find('/') != std::string_view::npos;
        const number_range range = parse_range(take_until(item, "/"), has_step, field);
        std::uint64_t step = 1;
        if (has_step && !parse_number(item, steps, step).empty())
            throw usage_error(fmt::format("{}: the step '{}' is not a number from 1 to {}; for "
                                          "other intervals use @every",
                                          field.name, item, steps.max));
        for (std::uint64_t value = range.min; value <= range.max; value += step)
            values.set(value);
    }
    return values;
}

cron_pattern take_pattern(std::string_view& text) {
    std::array<cron_pattern::values, cron_fields.size()> values;
    std::array<bool, cron_fields.size()> is_wildcard{};
    for (std::size_t field = 0; field < cron_fields.size(); ++field) {
        const std::string word(take_word(text));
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
    std::chrono::milliseconds time{};
    const bool is_time = parse_positive_duration(in_lower_case(text), time).empty();
    const auto period = std::chrono::floor<std::chrono::seconds>(time);
    if (!is_time || period != time)
        throw usage_error(fmt::format(
            "@every: '{}' is not a time in whole seconds, such as 1s, 5m or 1h30m", text));
    return period;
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
    throw usage_error(fmt::format(
        "'{}' is not one of @hourly, @daily, @weekly, @monthly, @yearly and @every TIME", word));
}

/// Like take_word(), but a name in quotes may have blanks.
std::string_view take_name(std::string_view& text) {
    skip_blanks(text);
    if (text.find_first_of(quotes) != 0)
        return take_word(text);
    const std::string_view quote = text.substr(0, 1);
    text.remove_prefix(1);
    if (text.find(quote) == std::string_view::npos)
        throw usage_error(fmt::format("the closing {} is missing", quote));
    const std::string_view name = take_until(text, quote);
    skip_blanks(text);
    return name;
}

/// True for the last word of `@every 5 minutes`, `@every 1h 30m` and `0 0 12 * * mon`.
bool may_continue(std::string_view when, const std::string& word) {
    const std::string first = in_lower_case(take_word(when));
    if (first == "@every") {
        const bool lacks_unit =
            take_word(when).find_first_not_of("0123456789") == std::string::npos;
        for (std::string_view units = "seconds secs minutes mins hours hrs days weeks";
             !units.empty();)
            if (take_word(units).starts_with(in_lower_case(word)) && lacks_unit)
                return true;
        std::chrono::milliseconds time{};
        return parse_duration(in_lower_case(word), time).empty();
    }
    try {
        return !first.starts_with('@') && parse_field(word, cron_fields.back()).any();
    } catch (const usage_error&) {
        return false;
    }
}

entry parse_line(std::string_view line, const zone& local) {
    std::string_view rest = line;
    take_recurrence(rest, local);
    const std::string_view when = line.substr(0, line.size() - rest.size());
    if (rest.empty() || rest.starts_with('#'))
        throw usage_error("QUEUE is missing: a line is WHEN QUEUE [BODY]");
    const bool is_quoted = rest.find_first_of(quotes) == 0;
    const std::string queue(take_name(rest));
    if (!is_quoted && (queue == "?" || may_continue(when, queue)))
        throw usage_error(
            fmt::format("QUEUE: '{}' looks like a part of WHEN, which has five fields or is like "
                        "@every 1h30m; if it is the queue, put it in quotes",
                        queue));
    check_scheduled_queue(queue);
    return parse_entry(when, local, queue, rest);
}

/// The zone that a line sets; nothing if the line is not of the form NAME=VALUE.
std::optional<zone> parse_setting(std::string_view line) {
    if (line.find('=') == std::string_view::npos)
        return std::nullopt;
    std::string_view left = take_until(line, "=");
    const std::string name = in_lower_case(take_word(left));
    if (!left.empty())
        return std::nullopt;
    if (name != "cron_tz")
        throw usage_error("only CRON_TZ can be set here; commands get their worker's environment");
    const std::string_view value = take_name(line);
    if (!line.empty() && !line.starts_with('#'))
        throw usage_error("CRON_TZ takes one word, on a line of its own: CRON_TZ=America/New_York");
    return zone::named(value);
}

} // namespace

std::string entry::task_id(instant time) const {
    std::string stamp = format_utc(time);
    std::erase_if(stamp, [](char c) { return c == '-' || c == ':'; });
    return key + "-" + stamp;
}

void check_scheduled_queue(const std::string& queue) {
    check_queue(queue);
    if (schedule_queue_of(queue).size() > short_string_size_max)
        throw usage_error(fmt::format("QUEUE is too long: it may have {} bytes",
                                      short_string_size_max - schedule_queue_of("").size()));
}

entry parse_entry(std::string_view when, const zone& local, std::string_view queue,
                  std::string_view body) {
    std::string_view rest = when;
    entry result{take_recurrence(rest, local), std::string(queue), std::string(body), {}, {}};
    if (!rest.empty())
        throw usage_error(fmt::format(
            "unexpected '{}': WHEN has five fields, or is a word such as @daily, or @every TIME",
            rest));
    result.key = sha256_hex(fmt::format("{}\n{}\n{}", result.when.canonical(), queue, body))
                     .substr(0, key_size);
    while (!when.empty())
        result.label.append(take_word(when)).append(" ");
    result.label += queue;
    return result;
}

std::vector<entry> parse_crontab(std::string_view text, std::string_view path, zone local,
                                 std::vector<std::string>& warnings) {
    std::vector<entry> entries;
    std::map<std::string, std::size_t> lines_by_key;
    for (std::size_t number = 1; !text.empty(); ++number) {
        std::string_view line = take_until(text, "\n");
        skip_blanks(line);
        if (line.empty() || line.starts_with('#'))
            continue;
        try {
            if (const auto setting = parse_setting(line)) {
                local = *setting;
                continue;
            }
            entry parsed = parse_line(line, local);
            parsed.label += fmt::format(" (line {})", number);
            if (const auto [first, is_new] = lines_by_key.emplace(parsed.key, number); is_new)
                entries.push_back(std::move(parsed));
            else
                warnings.push_back(fmt::format("{}:{}: ignoring a repeat of line {}; to run both, "
                                               "give them different bodies",
                                               path, number, first->second));
        } catch (const usage_error& mistake) {
            throw usage_error(fmt::format("{}:{}: {}", path, number, mistake.what()));
        }
    }
    return entries;
}

} // namespace taskwire::tools::schedule
