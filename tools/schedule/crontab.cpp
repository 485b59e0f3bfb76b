#include <schedule/crontab.hpp>

#include <cli/option_value.hpp>
#include <cli/usage_error.hpp>
#include <task_format/format.hpp>
#include <units/duration.hpp>
#include <units/number.hpp>
#include <units/time_zone.hpp>

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cctype>
#include <map>

namespace taskwire::tools::schedule {

namespace {

constexpr std::string_view blanks = " \t";
constexpr std::string_view quotes = "'\"";
constexpr std::size_t key_size = 16;
constexpr std::uint64_t last_sunday = 7;
constexpr std::size_t entry_name_size_max = 100;

/// What follows the times in an ordinary crontab, and is unlikely to name a queue.
constexpr std::string_view crontab_words =
    "root www-data nobody . [ bash bundle cd certbot chronic command curl docker echo env exec "
    "export find flock if ionice java logrotate mysql mysqldump nice node nohup npm perl pg_dump "
    "php psql python python3 rm rsync ruby run-parts sh sleep source sudo systemctl tar timeout "
    "wget";
constexpr std::string_view script_extensions = ".sh .py .php .pl .rb .js";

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

bool is_one_of(std::string_view words, std::string_view word) {
    while (!words.empty())
        if (take_word(words) == word)
            return true;
    return false;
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

/// The bit for the day of month `L`, or for a day of week such as `mon#1`, `5L` or `L5`.
std::optional<std::size_t> parse_relative_day(std::string_view text, const cron_field& field) {
    const std::string lowered = in_lower_case(text);
    if (&field == &day_field && lowered == "l")
        return cron_pattern::last_day;
    if (&field == &day_field && (lowered.starts_with("l-") || lowered.ends_with("-l")))
        throw usage_error(
            fmt::format("day of month: '{}' is not supported; L takes no offset or range", text));
    if (&field != &weekday_field)
        return std::nullopt;
    std::uint64_t week = cron_pattern::last_week;
    const std::size_t hash = text.find('#');
    const bool has_week = hash != std::string_view::npos;
    if (lowered == "l" || (has_week && !parse_number(text.substr(hash + 1), {1, 5}, week).empty()))
        throw usage_error(fmt::format("day of week: '{}' is not like fri#1 to fri#5, or friL for "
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
    return cron_pattern::nth_weekday(week, parse_value(text, field) % last_sunday);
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
        if (const auto day = parse_relative_day(item, field)) {
            values.set(*day);
            continue;
        }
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
        std::string word(take_word(text));
        if (word == "?" && &cron_fields[field] != &day_field &&
            &cron_fields[field] != &weekday_field)
            throw usage_error(fmt::format("{}: '?' is only for days; WHEN has five fields, without "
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
        return !first.starts_with('@') && word.find_first_of("#Ll") == std::string::npos &&
               parse_field(word, weekday_field).any();
    } catch (const usage_error&) {
        return false;
    }
}

/// Removes and returns the NAME of `NAME: WHEN`; "" if the line starts with WHEN.
std::string_view take_entry_name(std::string_view& line) {
    // WHEN starts with one of these, and has no colon.
    const bool may_be_when = line.find_first_of("0123456789*@") == 0;
    std::size_t colon = line.substr(0, line.find_first_of(blanks)).rfind(':');
    if (may_be_when && (colon == std::string_view::npos || colon + 1 != line.find_first_of(blanks)))
        return {};
    if (colon == std::string_view::npos)
        colon = line.substr(0, line.find_first_of("*@")).find(':');
    if (colon == std::string_view::npos || colon == 0)
        throw usage_error(
            fmt::format("'{}' is neither WHEN nor a name with a colon; a line is like "
                        "nightly: 30 2 * * * QUEUE BODY",
                        take_word(line)));
    const std::string_view name = line.substr(0, colon);
    line.remove_prefix(colon + 1);
    return name.substr(0, name.find_last_not_of(blanks) + 1);
}

void check_entry_name(std::string_view name) {
    const auto is_allowed = [](unsigned char c) {
        return std::isalnum(c) != 0 || c == '_' || c == '-' || c == '.' || c == ':';
    };
    if (name.size() > entry_name_size_max || name.ends_with(':') ||
        !std::ranges::all_of(name, is_allowed))
        throw usage_error(fmt::format("NAME: '{}' is not a word of up to {} ASCII letters, digits "
                                      "and _-.: such as nightly-backup",
                                      name, entry_name_size_max));
}

bool looks_like_command(std::string_view queue, std::string_view body) {
    const std::string_view extension = queue.substr(std::min(queue.rfind('.'), queue.size()));
    return queue.find_first_of("/~$({") == 0 || queue.find("./") != std::string_view::npos ||
           queue.find("bin/") != std::string_view::npos ||
           queue.find('=') != std::string_view::npos || is_one_of(script_extensions, extension) ||
           is_one_of(crontab_words, queue) || (queue == "test" && body.starts_with('-'));
}

/// What a valid QUEUE was probably meant to be, and the remedy; "" if it looks like a queue.
std::string_view doubt_about(const std::string& queue, std::string_view body) {
    if (looks_like_command(queue, body))
        return "a crontab's command or user; put a queue after WHEN, and let its worker run the "
               "command";
    const std::string lowered = in_lower_case(queue);
    // Zones such as Japan are ordinary words, too.
    const bool may_be_zone = queue != lowered || queue.find('/') != std::string::npos;
    if (may_be_zone && !find_time_zone(queue).empty())
        return "a time zone; set that with a line CRON_TZ=ZONE above";
    try {
        return parse_relative_day(queue, weekday_field) ? "a sixth field; WHEN has five" : "";
    } catch (const usage_error&) {
        return "";
    }
}

entry parse_line(std::string_view line, const zone& local, std::vector<std::string>& doubts) {
    const std::string_view name = take_entry_name(line);
    std::string_view rest = line;
    take_recurrence(rest, local);
    const std::string_view when = line.substr(0, line.size() - rest.size());
    if (rest.empty() || rest.starts_with('#'))
        throw usage_error("QUEUE is missing: a line is [NAME:] WHEN QUEUE [BODY]");
    const bool is_quoted = rest.find_first_of(quotes) == 0;
    const std::string queue(take_name(rest));
    if (!is_quoted && (queue == "?" || may_continue(when, queue)))
        throw usage_error(
            fmt::format("QUEUE: '{}' looks like a part of WHEN, which has five fields or is like "
                        "@every 1h30m; if it is the queue, put it in quotes",
                        queue));
    check_scheduled_queue(queue);
    if (const std::string_view doubt = doubt_about(queue, rest); !doubt.empty() && !is_quoted)
        doubts.push_back(fmt::format(
            "QUEUE '{}' looks like {}. If it is the queue, put it in quotes", queue, doubt));
    if (rest.ends_with(' ') || rest.ends_with('\t'))
        doubts.emplace_back("BODY ends in a blank, which becomes part of the task");
    return parse_entry(when, local, queue, rest, name);
}

/// Finds entries that would share their runs. Equal entries are distinct only if both have a name.
class repeat_finder {
  public:
    /// Returns the line that `added` repeats, or 0.
    std::size_t add(const entry& added) {
        const bool is_named = !added.name.empty();
        if (is_named && by_key_.contains(added.key))
            throw usage_error(
                fmt::format("line {} already has the name '{}' for queue '{}'; rename one of them",
                            by_key_.at(added.key), added.name, added.queue));
        const auto& lines = is_named ? by_key_ : by_unnamed_key_;
        if (const auto first = lines.find(added.unnamed_key); first != lines.end())
            return first->second;
        by_key_.emplace(added.key, added.line);
        by_unnamed_key_.emplace(added.unnamed_key, added.line);
        return 0;
    }

  private:
    std::map<std::string, std::size_t> by_key_;
    std::map<std::string, std::size_t> by_unnamed_key_;
};

std::string short_hash(const std::string& text) {
    return sha256_hex(text).substr(0, key_size);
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

std::string entry::label() const {
    return fmt::format("{}{}{} {}{}", name, name.empty() ? "" : ": ", when_text, queue,
                       line == 0 ? "" : fmt::format(" (line {})", line));
}

std::string entry::task_id(instant time) const {
    std::string stamp = format_utc(time);
    std::erase_if(stamp, [](char c) { return c == '-' || c == ':'; });
    return key + "-" + stamp;
}

void warn_of_quartz(const entry& parsed, std::vector<std::string>& warnings) {
    const std::string& when = parsed.when_text;
    const std::string weekdays = when.substr(when.rfind(' ') + 1);
    if (when.find('?') != std::string::npos && weekdays.find_first_of("1234567") == 0)
        warnings.push_back(fmt::format("day of week: '{}' counts Monday as 1, but Quartz counts "
                                       "Sunday as 1; use names, as in mon-fri or friL",
                                       weekdays));
}

void check_scheduled_queue(const std::string& queue) {
    check_queue(queue);
    if (schedule_queue_of(queue).size() > short_string_size_max)
        throw usage_error(fmt::format("QUEUE is too long: it may have {} bytes",
                                      short_string_size_max - schedule_queue_of("").size()));
}

entry parse_entry(std::string_view when, const zone& local, std::string_view queue,
                  std::string_view body, std::string_view name) {
    check_entry_name(name);
    std::string_view rest = when;
    entry result{take_recurrence(rest, local), std::string(queue), std::string(body),
                 std::string(name)};
    if (!rest.empty())
        throw usage_error(fmt::format(
            "unexpected '{}': WHEN has five fields, or is a word such as @daily, or @every TIME",
            rest));
    const std::string times = result.when.canonical();
    result.times_hash = short_hash(times);
    result.unnamed_key = short_hash(fmt::format("{}\n{}\n{}", times, queue, body));
    result.key =
        name.empty() ? result.unnamed_key : short_hash(fmt::format("name\n{}\n{}", queue, name));
    result.when_text = take_word(when);
    while (!when.empty())
        result.when_text.append(" ").append(take_word(when));
    return result;
}

std::vector<entry> parse_crontab(std::string_view text, std::string_view path, zone local,
                                 std::vector<std::string>& warnings) {
    std::vector<entry> entries;
    repeat_finder repeats;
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
            std::vector<std::string> doubts;
            entry parsed = parse_line(line, local, doubts);
            parsed.line = number;
            warn_of_quartz(parsed, doubts);
            if (const std::size_t first = repeats.add(parsed); first != 0)
                doubts.push_back(fmt::format(
                    "ignoring a repeat of line {}; to run both, give each a name", first));
            else
                entries.push_back(std::move(parsed));
            for (const std::string& each : doubts)
                warnings.push_back(fmt::format("{}:{}: {}", path, number, each));
        } catch (const usage_error& mistake) {
            throw usage_error(fmt::format("{}:{}: {}", path, number, mistake.what()));
        }
    }
    return entries;
}

} // namespace taskwire::tools::schedule
