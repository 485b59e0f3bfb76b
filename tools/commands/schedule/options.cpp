#include <commands/schedule/options.hpp>

#include <commands/schedule/cron_expression.hpp>
#include <commands/schedule/planner.hpp>
#include <common/cli/takes.hpp>
#include <common/cli/text_file.hpp>
#include <common/input/task_times.hpp>
#include <common/units/duration.hpp>
#include <common/units/time_point.hpp>

#include <algorithm>
#include <format>

namespace taskwire::tools::schedule {

namespace {

/// --tz and --from as typed. They are parsed last, because --from depends on the zone.
struct time_options {
    std::string zone_name = "UTC";
    std::string from;
};

command_help help_text() {
    return {
        .summary = "publish tasks on a cron schedule, from any number of machines",
        .usage = {"[OPTIONS] WHEN QUEUE [BODY]", "[OPTIONS] --file FILE"},
        .examples = {{"taskwire schedule --name sales '0 * * * *' reports", "every hour"},
                     {"taskwire schedule --file /etc/taskwire/schedule", "one entry per line"},
                     {"taskwire schedule --next 3 '30 2 * * mon-fri'", "print the next runs"},
                     {"taskwire schedule --status --file schedule", "is any run overdue?"}},
        .description =
            {"WHEN is a cron expression in quotes (minute, hour, day of month, month, day of "
             "week), @hourly, @daily, @weekly, @monthly, @yearly, or '@every TIME' in whole "
             "seconds. The day of month can be L (the last), and the day of week mon#1 (the first "
             "Monday) or friL (the last Friday).",
             "Start the same command on several machines. The schedulers take turns through the "
             "queue QUEUE.schedule, so each run is published once. A crash can repeat a run, with "
             "the same task id. The worker's command gets the time in $TASK_SCHEDULED_AT."},
        .common_options = {"--file", "--name", "--tz", "--catch-up", "--next", "--status",
                           "--create", "--url"},
        .statuses = {{"0", "Stopped by a signal, or --next or --status has succeeded."},
                     {"1", "With --status, an entry is overdue or unscheduled."},
                     {"64", "The command line, the configuration or the schedule is invalid."},
                     {"66", "The file cannot be read."},
                     {"69", "The broker is unreachable, and --reconnect has expired."},
                     {"75", "Stopped before the broker confirmed a run, which may be repeated."},
                     {"77", "The broker refused the login, or a permission at start-up."},
                     {"78", "Every queue, or the address of --health, is unusable at start-up."}}};
}

option_group entry_options(schedule_options& out, time_options& times) {
    return {
        "Schedule",
        {{"-f,--file", takes::text("FILE", out.file), "Read lines of [NAME:] WHEN QUEUE [BODY]",
          "A line CRON_TZ=ZONE sets the time zone of the lines below. SIGHUP reloads the file."},
         {"--name", takes::text("NAME", out.name), "Identify the entry by NAME within its queue",
          "Its times and body can then change in a deploy without repeating a run. Only the "
          "command line sets this option."},
         {"--tz", takes::text("ZONE", times.zone_name), "Time zone, such as Europe/Berlin"},
         {"--catch-up",
          takes::one_of("last|all|none", out.catch_up,
                        {{"last", 1}, {"all", catch_up_max}, {"none", 0}}),
          "Missed runs to publish after an outage",
          "The limit of all is the latest 1000 runs of each entry."},
         {"--ttl", takes::time(out.ttl, parse_ttl),
          "Expire a run that has waited in the queue for TIME",
          "The broker drops or dead-letters it."},
         {"--next", takes::number(out.next_count, {1, 1'000'000}), "Print the next N runs and exit",
          "This needs neither a broker nor a QUEUE."},
         {"--from", takes::text("DATE", times.from), "With --next, print the runs after DATE",
          "DATE is like 2027-03-28 or 2027-03-28T01:00Z. Without Z or an offset, it is in the zone "
          "of --tz."}}};
}

option_group monitoring_options(schedule_options& out) {
    return {
        "Monitoring",
        {{"--status", takes::nothing(out.shows_status),
          "Print each entry's last and next run and exit",
          "Give it the same entries and --tz as the schedulers."},
         {"--json", takes::nothing(out.prints_json),
          "With --status, print one JSON object per entry"},
         {"--grace", takes::time(out.grace), "With --status, how late a run may be"},
         {"--log-format", takes::either("FORM", out.logs_json, {{"text", false}, {"json", true}}),
          "Format of the log on stderr", "FORM is text, or json for one object per line."},
         {"--health", takes::parsed("ADDRESS", out.health_address, health::parse_address),
          "Serve /live, /ready and /metrics over HTTP",
          "ADDRESS is a port on 127.0.0.1, HOST:PORT, or the path of a Unix socket."}}};
}

command_table table_of(schedule_options& out, time_options& times) {
    command_table table{.name = "schedule",
                        .help = help_text(),
                        .groups = {entry_options(out, times), monitoring_options(out)},
                        .section = "schedule",
                        .operands = "a QUEUE or BODY",
                        .typed_only = {"--name"}};
    add_shared_options(table, out.shared, {.reconnect = reconnect_choice{}});
    for (option_group& group : table.groups)
        std::erase_if(group.options, [](const option& row) { return row.names == "--bind"; });
    return table;
}

entry parse_operands(std::vector<std::string> words, schedule_options& options) {
    if (words.empty())
        throw usage_error("give WHEN and QUEUE, or --file");
    refuse_url(words[0]);
    if (words.size() > 3 || words[0] == "@every")
        throw usage_error("put WHEN in quotes, and BODY too: '*/5 * * * *' QUEUE 'the body', or "
                          "'@every 30s' QUEUE");
    if (words[0].contains("TZ="))
        throw usage_error("WHEN cannot set a time zone; use --tz");
    if (words[0].contains(": "))
        throw usage_error("WHEN cannot name the entry; use --name");
    if (words[0].find_first_of(" \t@*") == std::string::npos)
        throw usage_error(std::format(
            "'{}' is not WHEN; {}give the times before QUEUE, as in '0 * * * *' QUEUE or @daily "
            "QUEUE, or give --file",
            words[0], options.shows_status ? "--status needs the schedulers' entries, so " : ""));
    const bool has_queue = words.size() > 1;
    words.resize(3);
    entry result = parse_entry(words[0], options.local, words[1], words[2], options.name);
    if (const std::string error = check_weekday_numbers(result.when_text); !error.empty())
        throw usage_error(error);
    if (has_queue)
        check_scheduled_queue(result.queue);
    else if (!options.next_count)
        throw usage_error("QUEUE is missing");
    return result;
}

/// Warns of a TTL that is set for all tools, because it may be meant for the producer alone.
void warn_of_inherited_ttl(const command_line& line, schedule_options& options) {
    const auto source = line.inherited.find("--ttl");
    if (source == line.inherited.end() || !options.ttl || options.next_count ||
        options.shows_status)
        return;
    options.shared.warnings.push_back(std::format(
        "runs expire after {} in the queue, because {} sets a TTL for all tools; {}",
        spell_duration(*options.ttl), source->second,
        source->second.starts_with('$') ? "unset it for schedule, or confirm it with --ttl"
                                        : "move it under [producer] or [schedule]"));
}

} // namespace

std::optional<std::string> parse_schedule_options(const std::vector<std::string>& arguments,
                                                  schedule_options& out) {
    time_options times;
    const command_line line =
        parse_command_line(table_of(out, times), arguments, out.shared.warnings);
    if (line.answer)
        return line.answer;
    check(out.shared);
    if (out.shows_status && out.next_count)
        throw usage_error("give either --status or --next");
    // Refuse --json only on the command line: $TASKWIRE_JSON may be meant for other subcommands.
    if (out.prints_json && !out.shows_status && std::ranges::count(arguments, "--json") > 0)
        throw usage_error("--json needs --status; for the log, use --log-format json");
    if (!out.name.empty() && !out.file.empty())
        throw usage_error(
            "--name cannot be combined with --file; start the entry's line with NAME:");
    warn_of_inherited_ttl(line, out);
    out.local = zone::named(times.zone_name);
    out.local.select();
    if (!times.from.empty()) {
        if (!out.next_count)
            throw usage_error("--from needs --next");
        if (times.from.size() == std::string_view("2027-03-28").size())
            times.from += "T00:00";
        const auto start = parse_time_point(times.from);
        if (!start)
            throw usage_error("--from: " + start.error());
        out.from = std::chrono::floor<std::chrono::seconds>(*start);
    }
    if (out.file.empty())
        out.table = {{parse_operands(line.operands, out)}};
    else if (line.operands.empty())
        out.table = read_crontab(out, out.shared.warnings);
    else
        throw usage_error("give either WHEN and QUEUE, or --file");
    if (!out.table.errors.empty() && (out.next_count || out.shows_status))
        throw usage_error(out.table.errors.front());
    return std::nullopt;
}

crontab read_crontab(const schedule_options& options, std::vector<std::string>& warnings) {
    crontab table = parse_crontab(read_text_file("--file", options.file), options.file,
                                  options.local, warnings);
    if (table.entries.empty())
        warnings.push_back(options.file + " has no entries");
    return table;
}

command_table manual_table() {
    static schedule_options options;
    static time_options times;
    return table_of(options, times);
}

} // namespace taskwire::tools::schedule
