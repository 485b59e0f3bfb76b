#include <commands/worker/options/option_table.hpp>

#include <commands/worker/options/child_options.hpp>
#include <commands/worker/options/help_text.hpp>
#include <commands/worker/options/result_options.hpp>
#include <common/cli/takes.hpp>
#include <common/encoding/text.hpp>
#include <common/units/duration.hpp>
#include <common/units/size.hpp>
#include <queues/broker/retry_delays.hpp>

#include <algorithm>
#include <expected>
#include <format>
#include <string_view>

#include <sched.h>

namespace taskwire::tools::worker {

namespace {

std::expected<std::chrono::milliseconds, std::string> parse_pause_check(const std::string& text) {
    return text == "never" ? std::chrono::years{100} : parse_positive_duration(text);
}

// The largest value of --max-crashes. After more redeliveries, RabbitMQ 4 drops the task.
constexpr std::uint64_t crash_count_limit = 20;

/// The number of CPUs in this process's affinity mask, which may be fewer than the machine has.
std::size_t processor_count() {
    cpu_set_t allowed;
    CPU_ZERO(&allowed);
    if (::sched_getaffinity(0, sizeof allowed, &allowed) != 0)
        return 1;
    return std::max<std::size_t>(1, static_cast<std::size_t>(CPU_COUNT(&allowed)));
}

std::expected<std::size_t, std::string> parse_jobs(const std::string& text) {
    return text == "auto" ? processor_count() : parse_number(text, {1, job_count_max});
}

/// Parses `10%` or `10`.
std::expected<unsigned, std::string> parse_percent(std::string_view text) {
    text.remove_suffix(text.ends_with('%') ? 1 : 0);
    return parse_number(text, {0, 100}).transform([](std::uint64_t value) {
        return static_cast<unsigned>(value);
    });
}

option_value takes_statuses(scheduling::exit_statuses& out) {
    std::vector<std::string> defaults;
    for (std::size_t each = 0; each < out.size(); ++each)
        if (out[each])
            defaults.push_back(std::to_string(each));
    return takes::parsed("LIST", out, parse_exit_statuses,
                         out.none() ? "none" : joined(defaults, ","), {"none"});
}

option_group task_options(worker_options& out, raw_options& raw) {
    return {
        "Tasks",
        {{"-j,--jobs",
          takes::parsed("N", out.jobs, parse_jobs, std::to_string(out.jobs), {"auto"}),
          "Run up to N commands at once",
          "auto runs one for each CPU.",
          {.if_given = "the weights of --queue do not change it"}},
         {"--shell", takes::text("LINE", raw.shell_line), "Run LINE with bash instead of a COMMAND",
          "The line stops at its first failure (errexit and pipefail), except with --stay-open. "
          "Placeholders work in it, and need no quotes."},
         {"--dry-run", takes::nothing(out.is_dry_run),
          "Print the commands for the next tasks, and run none",
          "This shows the command line and the stdin of 10 tasks, or of --max-tasks. They stay in "
          "their queue, as with taskwire peek."},
         {"--to-stdout", takes::nothing(raw.prints_bodies),
          "Print each body instead of running a COMMAND",
          "A task is acknowledged as soon as it is written. If stdout is a pipe and its reader "
          "dies, the tasks in the pipe are lost, so run the reader as COMMAND instead."},
         {"-I,--replace",
          takes::text_or_empty("STRING", raw.body_name),
          "Placeholder for the body",
          "'' turns all placeholders off. With any -I, the body may be part of an interpreter's "
          "code, and {.} and the like are text in ARGs.",
          {.if_given = "some refusals are lifted"}},
         {"--pass-url", takes::nothing(raw.passes_url),
          "Give the command the broker's URL in $AMQP_URL",
          "By default the command inherits neither $AMQP_URL nor $TASKWIRE_*.",
          traits::distinctive},
         {"--timeout", takes::parsed("TIME", out.timeout, parse_duration),
          "Fail a task that runs longer (default: no limit)",
          "The command is terminated, and the task is retried. 0 means no limit."},
         {"--kill-after", takes::time(out.kill_after),
          "Time between TERM and KILL when a command is terminated",
          "With --stay-open, it is also how long a child may take to exit, and how long the "
          "processes that it leaves behind may take to finish."},
         {"--ack-deadline", takes::time(out.ack_deadline), "The broker's consumer_timeout",
          "Set it if your broker uses another value. On RabbitMQ 4.3, it matters only for some "
          "tasks of a worker with several queues, --poll, --batch or a shared limit.",
          traits::distinctive_and_rare},
         {"--lease", takes::time(out.lease_time),
          "Lease time for tasks that outlast --ack-deadline",
          "Such a task is held in a queue of its own. If its worker dies, the task is redelivered "
          "after this time.",
          traits::rare},
         {"--stop-codes", takes_statuses(out.stop_codes),
          "Exit statuses that complete the task and stop the worker",
          "LIST is like 1,3,70-79, or none. A batch of several tasks is returned to the queue "
          "instead of being completed.",
          traits::distinctive_and_rare},
         {"--prefetch",
          takes::number(out.prefetch_count, {1, 65'535}),
          "Hold up to N tasks in all, running or waiting",
          "This applies with --to-stdout, and with --stay-open, where the default is --jobs. A "
          "larger value is faster for short tasks, but other workers cannot take the tasks that "
          "wait.",
          {.if_given = "it also applies with --stay-open"}}}};
}

option_group input_options(worker_options& out, raw_options& raw) {
    return {
        "Input",
        {{"--final-newline", takes::nothing(out.final_newline),
          "End every body with a newline, on stdin and in {file}",
          "By default, a task gets one only on stdin, if it was published as a line or the shell "
          "line reads it with `read`. Give this option if a script has a `while read` loop.",
          traits::distinctive},
         {"--no-final-newline", takes::nothing(out.keeps_exact_body),
          "Pass every body byte for byte",
          "Use it if the command hashes, encodes or forwards stdin.", traits::distinctive},
         {"--stdin", takes::nothing(raw.wants_stdin),
          "Pass the body on stdin even with {} or {file}",
          "By default, stdin is then unreadable. With --fields, this option also says that the "
          "command reads large fields from stdin."},
         {"--no-stdin", takes::nothing(raw.wants_no_stdin), "Give the command an empty stdin",
          "Use this with --fields for a program that reads keystrokes, such as ffmpeg."},
         {"-0,--null", takes::nothing(out.null_terminated),
          "End each body with NUL instead of a newline",
          "This applies with --to-stdout, --batch and --stay-open."},
         {"--jsonl", takes::nothing(out.writes_json), "Pass each task as a line of JSON",
          "This applies with --to-stdout, and with --stay-open. taskwire producer --jsonl reads "
          "this format."}}};
}

option_group retry_options(worker_options& out, raw_options& raw) {
    scheduling::retry_policy& rules = out.retries;
    return {"Failed tasks",
            {{"--retry",
              takes::parsed("TIMES", rules.delays, parse_retry_delays,
                            spell_retry_delays(rules.delays), {"none"}),
              "Delays between attempts",
              "A task is retried once after each delay. A * after the last delay repeats it, as in "
              "1m,1h*. none disables retries."},
             {"--max-attempts", takes::number(rules.attempt_count_max),
              "Give up on a task after N attempts",
              "If --retry allows fewer attempts, that limit applies."},
             {"--jitter",
              takes::parsed("PERCENT", rules.jitter_percent, parse_percent,
                            std::format("{}%", rules.jitter_percent)),
              "Shorten retry delays by up to PERCENT",
              "This keeps failed tasks from all returning at once.", traits::rare},
             {"--fail-codes", takes_statuses(rules.final_statuses),
              "Exit statuses that fail a task without a retry", "LIST is like 1,3,70-79, or none.",
              traits::distinctive},
             {"--max-crashes", takes::number(rules.lost_run_count_max, {1, crash_count_limit}),
              "Fail a task after N workers have died while running it", "",
              traits::distinctive_and_rare},
             {"--breaker",
              takes::number(out.failure_count_max, {0}),
              "Open the circuit breaker after N consecutive failures",
              "The worker then tries one task at a time, with pauses, until one succeeds. 0 "
              "disables the breaker. Without this option or --failed-queue drop, a failure counts "
              "only if it is a first attempt, will be retried, and has a status other than 75.",
              {.if_given = "every failure counts"}},
             {"--failed-queue", takes::text("NAME", raw.failed_queue),
              "Queue for tasks that fail permanently (default: QUEUE.failed)",
              "drop discards such tasks. stop leaves the task in QUEUE and stops the worker.",
              traits::distinctive}}};
}

option_group outage_options(worker_options& out) {
    return {
        "Outages",
        {{"--on-lost",
          takes::either("WHAT", out.kills_on_lost, {{"kill", true}, {"keep", false}}),
          "What happens to running commands when the connection is lost",
          "keep lets them finish and acknowledges their tasks on redelivery, which requires a "
          "message id. kill terminates them, and is the default with --shared-jobs 1. This also "
          "applies when the permits of --shared-jobs cannot be verified for 60s.",
          {.is_distinctive = true,
           .is_rare = true,
           .if_given = "it also applies with --shared-jobs 1"}},
         {"--on-cancel",
          takes::either("WHAT", out.when_cancelled,
                        {{"retry", on_cancel::consume_again}, {"stop", on_cancel::end}}),
          "What to do when the broker cancels the consumer", "WHAT is retry or stop.",
          traits::rare}}};
}

option_group ending_options(worker_options& out) {
    return {
        "When to exit",
        {{"--exit-when-empty", takes::nothing(out.exit_when_empty), "Exit when no task is left",
          "The worker also waits for delayed tasks and pending retries. A missing queue is an "
          "error, unless you give --create or --bind.",
          traits::distinctive},
         {"--exit-when-idle", takes::time(out.exit_when_idle), "Exit after TIME without a task",
          "The worker does not wait for delayed tasks or pending retries, but one that passes "
          "through the queue counts as a task.",
          traits::distinctive},
         {"--max-tasks", takes::number(out.task_count_max), "Exit after N tasks"},
         {"--once", takes::nothing(out.runs_once), "Exit after one task",
          "The status is 75 if the task has failed and waits for a retry.", traits::distinctive},
         {"--max-time", takes::time(out.time_max), "Shut down gracefully after TIME"},
         {"--drain-timeout", takes::time(out.drain_timeout), "Time limit for a graceful shutdown",
          "Commands that are still running then are terminated, and their tasks are returned to "
          "the queue."}}};
}

option_group operation_options(worker_options& out) {
    using enum output_mode;
    return {
        "Monitoring",
        {{"--output",
          takes::one_of("HOW", out.printing,
                        {{"auto", automatic},
                         {"raw", raw},
                         {"tag", tag},
                         {"group", group},
                         {"discard", discard}}),
          "How to print the output of commands",
          "raw prints it as it is. tag prefixes each line with the end of the task id. group "
          "prints it when the task ends. discard prints nothing. auto is tag on a terminal if "
          "--jobs is above 1, and otherwise raw."},
         {"--group-max",
          takes::parsed("SIZE", out.group_size_max, parse_size, spell_size(out.group_size_max)),
          "With --output group, print larger output in parts", "", traits::rare},
         {"--log-format", takes::either("FORM", out.logs_json, {{"text", false}, {"json", true}}),
          "Format of the log on stderr", "FORM is text, or json for one object per line."},
         {"--health", takes::parsed("ADDRESS", out.health_address, health::parse_address),
          "Serve /live, /ready and /metrics over HTTP",
          "ADDRESS is a port on 127.0.0.1, HOST:PORT, or the path of a Unix socket."},
         {"--stall-after", takes::time(out.stall_time),
          "Fail /ready if a slot is idle for TIME although tasks are ready",
          "0 disables this check.", traits::rare},
         {"--share-stderr", takes::nothing(out.shares_stderr),
          "Show each running task's last line of stderr in taskwire top",
          "Anyone who may publish to the broker's vhost can then read that line.",
          traits::distinctive_and_rare},
         {"--no-cancel", takes::nothing(out.refuses_cancel),
          "Do not let taskwire cancel end this worker's tasks",
          "By default, anyone who may publish to the broker's vhost can end a running command.",
          traits::rare},
         {"--no-roll-call", takes::nothing(out.skips_roll_call), "Do not answer taskwire status",
          "This saves a queue, a channel and an idle connection. A pause then takes up to 5s to "
          "reach this worker.",
          traits::distinctive_and_rare},
         {"--pause-check",
          takes::parsed("TIME", out.pause_check_interval, parse_pause_check,
                        spell_duration(pause_check_default), {"never"}),
          "How often to check for a pause without a roll call",
          "The broker logs each check as an error. With never, the worker checks only when it "
          "connects, and while it is paused.",
          traits::distinctive_and_rare}}};
}

/// Parses a range such as `70-79`, or a single status.
std::expected<scheduling::exit_statuses, std::string> parse_status_range(std::string_view text) {
    const std::size_t dash = std::min(text.find('-'), text.size());
    const auto first = parse_number(text.substr(0, dash), {0, 255});
    const auto last =
        first && dash != text.size() ? parse_number(text.substr(dash + 1), {*first, 255}) : first;
    if (!last)
        return std::unexpected(last.error());
    scheduling::exit_statuses statuses;
    for (std::uint64_t each = *first; each <= *last; ++each)
        statuses.set(each);
    return statuses;
}

} // namespace

std::expected<scheduling::exit_statuses, std::string> parse_exit_statuses(const std::string& text) {
    scheduling::exit_statuses found;
    std::string_view rest = text;
    while (text != "none") {
        const std::size_t comma = std::min(rest.find(','), rest.size());
        const auto range = parse_status_range(rest.substr(0, comma));
        if (!range) {
            return std::unexpected(std::format(
                "'{}' is not a list of exit statuses such as 1,3,70-79, nor none", text));
        }
        found |= *range;
        if (comma == rest.size())
            break;
        rest.remove_prefix(comma + 1);
    }
    return found;
}

command_table table_of(worker_options& out, raw_options& raw) {
    command_table table{.name = "worker",
                        .help = help_text(),
                        .groups = {task_options(out, raw), input_options(out, raw),
                                   result_options(out), child_options(out),
                                   scheduling_options(out, raw.scheduling), retry_options(out, raw),
                                   outage_options(out), ending_options(out),
                                   operation_options(out)},
                        .only_one = {{"final-newline", "no-final-newline"}, {"stdin", "no-stdin"}},
                        .section = "worker",
                        .operands = "a QUEUE or COMMAND",
                        .ends_with_command = true,
                        .typed_only = {"--dry-run"}};
    add_shared_options(table, out.shared, {.reconnect = reconnect_choice{}, .creates_queue = true});
    return table;
}

} // namespace taskwire::tools::worker
