#include <worker/options.hpp>

#include <broker/queues.hpp>
#include <broker/retry_delays.hpp>
#include <broker/work_queue_name.hpp>
#include <cli/takes.hpp>
#include <process/command.hpp>
#include <units/duration.hpp>
#include <units/size.hpp>
#include <worker/scheduling_options.hpp>

#include <fmt/format.h>

#include <algorithm>
#include <limits>
#include <string_view>

#include <sched.h>

namespace taskwire::tools::worker {

namespace {

constexpr std::uint64_t lost_run_count_limit = 20; // beyond that RabbitMQ 4 drops the task
/// The unit cannot pass this itself: an argument or a variable would override the config file.
constexpr std::chrono::seconds instance_drain_timeout{60};

constexpr const char* purpose = "work on the tasks of a RabbitMQ queue";
constexpr const char* introduction = R"(
  taskwire-worker mails ./send-mail              one process per task, its body on stdin
  taskwire-worker -j 4 mails ./send-mail --fast  four at a time; --fast is the command's option
  taskwire-worker mails --shell 'gzip > /var/spool/mails/$TASK_ID.gz'
  taskwire-worker --final-newline urls --shell 'while read -r url; do wget "$url"; done'
  taskwire-worker resize convert {file} -resize 50% /srv/small/{id}.png
  taskwire-worker --queue mails:4 --queue thumbs:2 -- ./work
  taskwire-worker --exit-when-empty mails > all  no command: bodies to stdout, a line each

Usage: taskwire-worker [OPTIONS] QUEUE [--] COMMAND [ARG...]
       taskwire-worker [OPTIONS] QUEUE --shell LINE
       taskwire-worker [OPTIONS] QUEUE
       taskwire-worker [OPTIONS] --queue NAME[:N]... [-- COMMAND [ARG...]]
       taskwire-worker failed QUEUE ls|show|retry|rm   tasks that have failed; failed --help
       taskwire-worker topology QUEUE                  its queues; topology --help
       taskwire-worker check ADDRESS                   ask --health; check --help

A task whose command exits with 0 is done. One whose command fails is tried again after 1 s, 10 s,
1 min, 10 min and 1 h; then it is kept in QUEUE.failed, with the reasons in its headers. One whose
worker dies is delivered again; after three times it has failed, too. A missing QUEUE is created.
A task that was published with --delay or --at does not begin before its time.

Without a command, a task is acknowledged once it is written to stdout: if the reader of a pipe
dies, the tasks in the pipe are lost. Make the reader the COMMAND instead; --batch gives it many.
)";

constexpr const char* ending_text = R"(
TIME is like 250ms, 10s or 10, 5m, 1h, 2d.

In ARGs, {} is the body, {file} a file with the body, {id} {attempt} {slot} what they say.
The command finds the same and more in $TASK_ID, $TASK_ATTEMPT, $TASK_LAST_ATTEMPT (1 or 0),
$TASK_PREV_ERROR, $TASK_REDELIVERED, $TASK_QUEUE, $TASK_H_<HEADER> and so on, and as JSON on
descriptor 3 and in $TASK_METADATA. With --batch or above 64 KiB, read $TASK_METADATA_FILE.
{id} and $TASK_ID can name a file: what is no letter, digit, . _ or - is written %XX,
and so are . and - in front. The JSON has the id itself.

INT, TERM or HUP: take no more tasks, finish those that run, end. Once more: terminate them and hand
them back to the queue. A third time: end at once.

Exit status: 0 ended as asked; 1 so, but a task failed for good (with --exit-when-empty,
--exit-when-idle, --max-tasks, --once); 64 wrong usage; 69 no broker, and --reconnect used up; 75
stopped before the end that those options ask for, or tasks went back to the queue; 77 login or
permission refused; 78 no such queue, or it is a stream, or the command cannot be executed; 130
after INT, 128+n after a second signal n; 141 when whoever read stdout has gone.
)";

/// The processors that this process may use; a scheduler may allow fewer than there are.
std::size_t processor_count() {
    cpu_set_t allowed;
    CPU_ZERO(&allowed);
    if (::sched_getaffinity(0, sizeof allowed, &allowed) != 0)
        return 1;
    return std::max<std::size_t>(1, static_cast<std::size_t>(CPU_COUNT(&allowed)));
}

std::string parse_jobs(const std::string& text, std::size_t& out) {
    if (text == "auto") {
        out = processor_count();
        return {};
    }
    return parse_number(text, {1, job_count_max}, out);
}

/// Parsed values, not yet checked against each other.
struct raw_options {
    std::string shell_line;
    std::string failed_queue;
    raw_scheduling scheduling;
    bool requires_command = false;
    bool passes_url = false;
    bool once = false;
};

/// `10%`, or the number alone.
std::string parse_percent(std::string_view text, unsigned& out) {
    std::uint64_t value = 0;
    text.remove_suffix(text.ends_with('%') ? 1 : 0);
    std::string fault = parse_number(text, {0, 100}, value);
    out = static_cast<unsigned>(value);
    return fault;
}

option_value takes_statuses(scheduling::exit_statuses& out) {
    std::vector<std::size_t> usual;
    for (std::size_t each = 0; each < out.size(); ++each)
        if (out[each])
            usual.push_back(each);
    return takes::parsed("LIST", out, parse_exit_statuses, fmt::format("{}", fmt::join(usual, ",")),
                         {"none"});
}

option_group task_options(worker_options& out, raw_options& raw) {
    return {
        "Tasks",
        {{"-j,--jobs", takes::parsed("N", out.jobs, parse_jobs, std::to_string(out.jobs), {"auto"}),
          "commands that run at a time ({default}); auto: one per processor"},
         {"--shell", takes::text("LINE", raw.shell_line), "the command, as a line of shell"},
         {"--require-command", takes::nothing(raw.requires_command),
          "refuse to start without COMMAND or --shell, instead of printing and acknowledging the "
          "tasks"},
         {"-I,--replace", takes::text_or_empty("STRING", out.body_placeholder),
          "what stands for the body in ARGs ({default}); '': nothing in ARGs is replaced"},
         {"--final-newline", takes::nothing(out.final_newline),
          "the command gets a newline behind a body that ends without one; `while read` leaves out "
          "a last line without"},
         {"--pass-url", takes::nothing(raw.passes_url),
          "the command finds the broker's URL in $AMQP_URL; otherwise it does not inherit that, "
          "nor any $TASKWIRE_*"},
         {"--timeout", takes::time(out.timeout),
          "terminate a command that runs longer; its task has failed (0: never)"},
         {"--kill-after", takes::time(out.kill_after), "from TERM to KILL ({default})"},
         {"--ack-deadline", takes::time(out.ack_deadline),
          "the broker's consumer_timeout ({default}), up to RabbitMQ 4.2"},
         {"--lease", takes::time(out.lease_time),
          "a task that runs longer is kept in a queue of its own; if its worker dies, others get "
          "it after this time ({default})"},
         {"--stop-codes", takes_statuses(out.stop_codes),
          "exit statuses that say: done, and take no more tasks ({default}): none, or a list: "
          "1,3,70-79. A batch of several tasks goes back to the queue instead"},
         {"-0,--null", takes::nothing(out.null_terminated),
          "without a command, or with --batch: end each body with NUL instead of newline"},
         {"--jsonl", takes::nothing(out.writes_json),
          "without a command: each task as a line of JSON, which taskwire-producer --jsonl reads"},
         {"--prefetch", takes::number(out.prefetch_count, {1, 65'535}),
          "without a command: bodies that are on their way at a time ({default})"}}};
}

option_group retry_options(worker_options& out, raw_options& raw) {
    scheduling::retry_policy& rules = out.retries;
    return {
        "Failed tasks",
        {{"--retry",
          takes::parsed("TIMES", rules.delays, parse_retry_delays, spell_retry_delays(rules.delays),
                        {"none"}),
          "try a failed task again after these times, then it has failed for good ({default}); "
          "1m,1h*: the last one again and again; none: no retries"},
         {"--max-attempts", takes::number(rules.attempt_count_max),
          "at most so many attempts, whatever --retry says"},
         {"--jitter",
          takes::parsed("PERCENT", rules.jitter_percent, parse_percent,
                        fmt::format("{}%", rules.jitter_percent)),
          "try some tasks again so much earlier, so that not all come back at once ({default})"},
         {"--fail-codes", takes_statuses(rules.final_statuses),
          "exit statuses after which a task is not tried again ({default}); or none"},
         {"--max-crashes", takes::number(rules.lost_run_count_max, {1, lost_run_count_limit}),
          "a task whose worker died so often while it ran has failed for good ({default})"},
         {"--breaker", takes::number(out.failure_count_max, {0}),
          "after N failures in a row take no more tasks, but try one now and then until one "
          "succeeds (0: never). If not given: {default}, counting only first attempts that will be "
          "retried and did not exit with 75; with --failed-queue drop every failure counts"},
         {"--failed-queue", takes::text("NAME", raw.failed_queue),
          "where tasks are kept that have failed for good (QUEUE.failed); drop: nowhere; stop: "
          "end, and leave such a task in QUEUE"}}};
}

option_group outage_options(worker_options& out) {
    return {
        "Connection lost",
        {{"--on-lost", takes::either("WHAT", out.kills_on_lost, {{"kill", true}, {"keep", false}}),
          "keep: commands run on, and their tasks are acknowledged when they are delivered again; "
          "without a message id they cannot be known again. kill: terminate them"},
         {"--on-cancel",
          takes::either("WHAT", out.when_cancelled,
                        {{"retry", on_cancel::consume_again}, {"stop", on_cancel::end}}),
          "when the broker ends the consumer: retry or stop"}}};
}

option_group ending_options(worker_options& out, raw_options& raw) {
    return {"When to end",
            {{"--exit-when-empty", takes::nothing(out.exit_when_empty),
              "once the queue is empty, no task waits for its time or its next attempt, and "
              "nothing runs here"},
             {"--exit-when-idle", takes::time(out.exit_when_idle),
              "after so long without a task, also if some wait for their time"},
             {"--max-tasks", takes::number(out.task_count_max), "after N tasks"},
             {"--once", takes::nothing(raw.once), "after one task: the same as --max-tasks 1"},
             {"--max-time", takes::time(out.time_max),
              "after so long, when the tasks that run then are finished"},
             {"--drain-timeout", takes::time(out.drain_timeout),
              "terminate commands that still run so long after the worker was told to end, and "
              "hand their tasks back"}}};
}

option_group operation_options(worker_options& out) {
    using enum output_mode;
    return {
        "Watching it work",
        {{"--output",
          takes::one_of("HOW", out.printing,
                        {{"auto", automatic},
                         {"raw", raw},
                         {"tag", tag},
                         {"group", group},
                         {"discard", discard}}),
          "what commands print: raw; tag: the end of the task's id before each line; group: all at "
          "the task's end; discard; auto: tag on a terminal if --jobs is above 1, else raw"},
         {"--group-max",
          takes::parsed("SIZE", out.group_size_max, parse_size, spell_size(out.group_size_max)),
          "a group that grows beyond this is printed in parts ({default})"},
         {"--log-format", takes::either("FORM", out.logs_json, {{"text", false}, {"json", true}}),
          "of stderr: text, or json: an object a line"},
         {"--health", takes::parsed("ADDRESS", out.health_address, health::parse_address),
          "answer /live, /ready and /metrics by HTTP on a PORT of 127.0.0.1, on HOST:PORT, or on "
          "the path of a unix socket"},
         {"--stall-after", takes::time(out.stall_time),
          "/ready fails once tasks are ready for so long while a slot is idle ({default}; 0: "
          "never)"}}};
}

command_table table_of(worker_options& out, raw_options& raw) {
    command_table table{.name = "taskwire-worker",
                        .summary = purpose,
                        .introduction =
                            fmt::format("taskwire-worker: {}\n{}", purpose, introduction),
                        .groups = {task_options(out, raw), scheduling_options(out, raw.scheduling),
                                   retry_options(out, raw), outage_options(out),
                                   ending_options(out, raw), operation_options(out)},
                        .ending = ending_text,
                        .section = "worker",
                        .operands = "a QUEUE or COMMAND",
                        .ends_with_command = true};
    add_shared_options(table, out.shared, {.reconnect = reconnect_choice{}});
    return table;
}

/// Whoever expects the body in --shell has tasks reported as done that his command has not seen.
void warn_of_placeholder(const std::string& shell_line, worker_options& options) {
    if (options.body_placeholder.empty())
        return;
    for (const std::string& each : {options.body_placeholder, std::string("{file}")}) {
        const std::size_t at = shell_line.find(each);
        if (at != std::string::npos && (at == 0 || shell_line[at - 1] != '$')) {
            options.shared.warnings.push_back(fmt::format(
                "'{0}' stays as it is in --shell, because a body could be code. The body is on "
                "stdin; or write sh -c 'LINE' sh {0}, where it is $1. If {0} is meant for another "
                "program, add -I ''",
                each));
            return;
        }
    }
}

void name_failed_queues(worker_options& options, std::string choice) {
    if (choice == "drop" || choice == "stop") {
        options.retries.at_end =
            choice == "drop" ? scheduling::failure_action::drop : scheduling::failure_action::stop;
        choice.clear();
    }
    for (queue_choice& each : options.queues) {
        if (!options.command.empty() && !options.shared.must_exist)
            check_work_queue_name(each.name);
        each.failed = choice.empty() ? failed_queue_of(each.name) : choice;
        if (std::ranges::count(options.queues, choice, &queue_choice::name) > 0) {
            throw usage_error(
                "--failed-queue must not be QUEUE itself: failed tasks would run for ever");
        }
    }
}

[[noreturn]] void refuse_missing_command(const std::string& config) {
    throw usage_error(config.empty() ? "a command is required: give COMMAND or --shell"
                                     : fmt::format("a command is required: add `shell = LINE` to "
                                                   "{}, before the first section or under [worker]",
                                                   config));
}

void complete(worker_options& options, const raw_options& raw, bool has_shell_line) {
    if (options.queues.front().name.empty())
        throw usage_error("QUEUE is missing");
    check_queue(options.queues.front().name);
    if (!options.command.empty())
        refuse_url(options.command.front()); // later messages would show its password
    if (has_shell_line) {
        if (!options.command.empty()) {
            throw usage_error(fmt::format("--shell is the command; '{}' is one too many",
                                          options.command.front()));
        }
        options.command = shell_command(raw.shell_line);
        warn_of_placeholder(raw.shell_line, options);
        options.body_placeholder.clear(); // a body could be code
    } else if (!options.command.empty() && options.command.front().empty()) {
        throw usage_error("COMMAND is empty");
    }
    if (raw.requires_command && options.command.empty())
        refuse_missing_command(options.shared.config);
    if (!raw.scheduling.instance.empty() && !options.drain_timeout)
        options.drain_timeout = instance_drain_timeout;
    if (raw.once) {
        if (options.task_count_max.value_or(1) != 1)
            throw usage_error("--once is --max-tasks 1");
        options.task_count_max = 1;
    }
    if (options.task_count_max) {
        // More tasks would only be handed back.
        options.jobs = static_cast<std::size_t>(
            std::min<std::uint64_t>(options.jobs, *options.task_count_max));
        options.prefetch_count = static_cast<std::uint16_t>(
            std::min<std::uint64_t>(options.prefetch_count, *options.task_count_max));
    }
    if (std::min(options.ack_deadline, options.lease_time) < std::chrono::seconds{1})
        throw usage_error("--ack-deadline and --lease must be at least 1s");
    if (options.writes_json && !options.command.empty())
        throw usage_error("--jsonl is for a worker without a COMMAND; see --log-format");
    name_failed_queues(options, raw.failed_queue);
    complete_scheduling(raw.scheduling, options);
}

/// `70-79`, or one alone.
std::string parse_status_range(std::string_view text, scheduling::exit_statuses& out) {
    const std::size_t dash = std::min(text.find('-'), text.size());
    std::uint64_t first = 0;
    std::string fault = parse_number(text.substr(0, dash), {0, 255}, first);
    std::uint64_t last = first;
    if (fault.empty() && dash != text.size())
        fault = parse_number(text.substr(dash + 1), {first, 255}, last);
    for (std::uint64_t each = first; fault.empty() && each <= last; ++each)
        out.set(each);
    return fault;
}

} // namespace

std::string parse_exit_statuses(const std::string& text, scheduling::exit_statuses& out) {
    scheduling::exit_statuses found;
    std::string_view rest = text;
    while (text != "none") {
        const std::size_t comma = std::min(rest.find(','), rest.size());
        if (!parse_status_range(rest.substr(0, comma), found).empty()) {
            return fmt::format("'{}' is not a list of exit statuses such as 1,3,70-79, nor none",
                               text);
        }
        if (comma == rest.size())
            break;
        rest.remove_prefix(comma + 1);
    }
    out = found;
    return {};
}

std::optional<std::string> parse_worker_options(const std::vector<std::string>& arguments,
                                                worker_options& out) {
    worker_options options;
    raw_options raw;
    const command_line line =
        parse_command_line(table_of(options, raw), arguments, options.shared.warnings);
    if (line.answer)
        return line.answer;
    read_operands(arguments, line, raw.scheduling, options);
    complete(options, raw, line.given.contains("--shell"));
    options.is_breaker_explicit = line.given.contains("--breaker");
    check(options.shared);
    if (raw.passes_url)
        options.passed_url = choose_url(options.shared);
    out = std::move(options);
    return std::nullopt;
}

command_table manual_table() {
    static worker_options options;
    static raw_options raw;
    return table_of(options, raw);
}

} // namespace taskwire::tools::worker
