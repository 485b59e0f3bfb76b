#include <commands/schedule/crontab.hpp>

#include <commands/schedule/cron_expression.hpp>
#include <commands/schedule/words.hpp>
#include <common/cli/option_value.hpp>
#include <common/cli/usage_error.hpp>
#include <common/task_format/format.hpp>
#include <common/units/time_zone.hpp>

#include <algorithm>
#include <cctype>
#include <format>
#include <map>

namespace taskwire::tools::schedule {

namespace {

constexpr std::string_view quotes = "'\"";
constexpr std::size_t key_size = 16;
constexpr std::size_t entry_name_size_max = 100;

/// Commands and user names that follow the times in an ordinary crontab, and are unlikely to name a
/// queue.
constexpr std::string_view crontab_words =
    "root www-data nobody . [ bash bundle cd certbot chronic command curl docker echo env exec "
    "export find flock if ionice java logrotate mysql mysqldump nice node nohup npm perl pg_dump "
    "php psql python python3 rm rsync ruby run-parts sh sleep source sudo systemctl tar timeout "
    "wget";
constexpr std::string_view script_extensions = ".sh .py .php .pl .rb .js";

bool is_one_of(std::string_view words, std::string_view word) {
    while (!words.empty())
        if (take_word(words) == word)
            return true;
    return false;
}

/// Like take_word(), but a name in quotes may have blanks.
std::string_view take_name(std::string_view& text) {
    skip_blanks(text);
    if (text.find_first_of(quotes) != 0)
        return take_word(text);
    const std::string_view quote = text.substr(0, 1);
    text.remove_prefix(1);
    if (!text.contains(quote))
        throw usage_error(std::format("the closing {} is missing", quote));
    const std::string_view name = take_until(text, quote);
    skip_blanks(text);
    return name;
}

/// Removes and returns the NAME of `NAME: WHEN`; "" if the line starts with WHEN.
std::string_view take_entry_name(std::string_view& line) {
    // WHEN starts with a digit, `*` or `@`, and has no colon. A first word that starts with such a
    // character is therefore a name only if it ends in a colon.
    const bool may_be_when = line.find_first_of("0123456789*@") == 0;
    std::size_t colon = line.substr(0, line.find_first_of(blanks)).rfind(':');
    if (may_be_when && (colon == std::string_view::npos || colon + 1 != line.find_first_of(blanks)))
        return {};
    if (colon == std::string_view::npos)
        colon = line.substr(0, line.find_first_of("*@")).find(':');
    if (colon == std::string_view::npos || colon == 0)
        throw usage_error(
            std::format("'{}' is neither WHEN nor a name with a colon; a line is like "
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
        throw usage_error(std::format("NAME: '{}' is not a word of up to {} ASCII letters, digits "
                                      "and _-.: such as nightly-backup",
                                      name, entry_name_size_max));
}

bool looks_like_command(std::string_view queue, std::string_view body) {
    const std::string_view extension = queue.substr(std::min(queue.rfind('.'), queue.size()));
    return queue.find_first_of("/~$({") == 0 || queue.contains("./") || queue.contains("bin/") ||
           queue.contains('=') || is_one_of(script_extensions, extension) ||
           is_one_of(crontab_words, queue) || (queue == "test" && body.starts_with('-'));
}

/// If QUEUE is valid but looks like a mistake, returns the text for a warning: what QUEUE
/// resembles, and the remedy. Otherwise returns "".
std::string_view doubt_about(const std::string& queue, std::string_view body) {
    if (looks_like_command(queue, body))
        return "a crontab's command or user; put a queue after WHEN, and let its worker run the "
               "command";
    const std::string lowered = in_lower_case(queue);
    // Some zone names are ordinary words, so a lower-case QUEUE such as `japan` gets no warning.
    const bool may_be_zone = queue != lowered || queue.contains('/');
    if (may_be_zone && !find_time_zone(queue).empty())
        return "a time zone; set that with a line CRON_TZ=ZONE above";
    return is_nth_weekday(queue) ? "a sixth field; WHEN has five" : "";
}

entry parse_line(std::string_view line, const zone& local, std::vector<std::string>& doubts) {
    const std::string_view name = take_entry_name(line);
    std::string_view rest = line;
    take_recurrence(rest, local);
    const std::string_view expression = line.substr(0, line.size() - rest.size());
    if (rest.empty() || rest.starts_with('#'))
        throw usage_error("QUEUE is missing: a line is [NAME:] WHEN QUEUE [BODY]");
    const bool is_quoted = rest.find_first_of(quotes) == 0;
    const std::string queue(take_name(rest));
    if (!is_quoted && (queue == "?" || may_continue(expression, queue)))
        throw usage_error(
            std::format("QUEUE: '{}' looks like a part of WHEN, which has five fields or is like "
                        "@every 1h30m; if it is the queue, put it in quotes",
                        queue));
    check_scheduled_queue(queue);
    if (const std::string_view doubt = doubt_about(queue, rest); !doubt.empty() && !is_quoted)
        doubts.push_back(std::format(
            "QUEUE '{}' looks like {}. If it is the queue, put it in quotes", queue, doubt));
    if (rest.ends_with(' ') || rest.ends_with('\t'))
        doubts.emplace_back("BODY ends in a blank, which becomes part of the task");
    return parse_entry(expression, local, queue, rest, name);
}

/// Finds duplicate entries, which have the same times, queue and body. Such entries are allowed
/// only if each has its own name; otherwise the history could not tell their runs apart.
class repeat_finder {
  public:
    /// Returns the line number of the earlier entry that `added` duplicates, or 0 if there is none.
    std::size_t add(const entry& added) {
        const bool is_named = !added.name.empty();
        if (is_named && by_key_.contains(added.key))
            throw usage_error(
                std::format("line {} already has the name '{}' for queue '{}'; rename one of them",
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
    if (!line.contains('='))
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
    return std::format("{}{}{} {}{}", name, name.empty() ? "" : ": ", when_text, queue,
                       line == 0 ? "" : std::format(" (line {})", line));
}

std::string entry::task_id(instant time) const {
    std::string stamp = format_utc(time);
    std::erase_if(stamp, [](char c) { return c == '-' || c == ':'; });
    return key + "-" + stamp;
}

void check_scheduled_queue(const std::string& queue) {
    check_queue(queue);
    if (schedule_queue_of(queue).size() > short_string_size_max)
        throw usage_error(std::format("QUEUE is too long: it may have {} bytes",
                                      short_string_size_max - schedule_queue_of("").size()));
}

entry parse_entry(std::string_view expression, const zone& local, std::string_view queue,
                  std::string_view body, std::string_view name) {
    check_entry_name(name);
    std::string_view rest = expression;
    entry result{take_recurrence(rest, local), std::string(queue), std::string(body),
                 std::string(name)};
    if (!rest.empty())
        throw usage_error(std::format(
            "unexpected '{}': WHEN has five fields, or is a word such as @daily, or @every TIME",
            rest));
    const std::string times = result.when.canonical();
    result.times_hash = short_hash(times);
    result.unnamed_key = short_hash(std::format("{}\n{}\n{}", times, queue, body));
    result.key =
        name.empty() ? result.unnamed_key : short_hash(std::format("name\n{}\n{}", queue, name));
    result.when_text = take_word(expression);
    while (!expression.empty())
        result.when_text.append(" ").append(take_word(expression));
    return result;
}

crontab parse_crontab(std::string_view text, std::string_view path, zone local,
                      std::vector<std::string>& warnings) {
    crontab result;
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
            if (const std::string error = check_weekday_numbers(parsed.when_text); !error.empty())
                result.errors.push_back(std::format("{}:{}: {}", path, number, error));
            else if (const std::size_t first = repeats.add(parsed); first != 0)
                doubts.push_back(std::format(
                    "ignoring a repeat of line {}; to run both, give each a name", first));
            else
                result.entries.push_back(std::move(parsed));
            for (const std::string& each : doubts)
                warnings.push_back(std::format("{}:{}: {}", path, number, each));
        } catch (const usage_error& mistake) {
            throw usage_error(std::format("{}:{}: {}", path, number, mistake.what()));
        }
    }
    if (result.entries.empty() && !result.errors.empty())
        throw usage_error(result.errors.front());
    return result;
}

} // namespace taskwire::tools::schedule
