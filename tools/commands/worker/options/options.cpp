#include <commands/worker/options/options.hpp>

#include <commands/worker/options/child_options.hpp>
#include <commands/worker/options/option_table.hpp>
#include <commands/worker/options/result_options.hpp>
#include <commands/worker/options/scheduling_options.hpp>
#include <commands/worker/options/shell_syntax.hpp>
#include <commands/worker/runners/substitution.hpp>
#include <common/process/command.hpp>
#include <queues/broker/queues.hpp>
#include <queues/broker/work_queue_name.hpp>

#include <fmt/format.h>

#include <algorithm>
#include <array>

namespace taskwire::tools::worker {

namespace {

/// The unit cannot pass this itself: an argument or a variable would override the config file.
constexpr std::chrono::seconds instance_drain_timeout{60};

/// Whoever expects the body in --shell has tasks reported as done that his command has not seen.
void warn_of_placeholder(const std::string& shell_line, worker_options& options) {
    if (options.body_placeholder.empty())
        return;
    for (const std::string& each : {options.body_placeholder, std::string("{file}")}) {
        const std::size_t at = shell_line.find(each);
        if (at != std::string::npos && (at == 0 || shell_line[at - 1] != '$')) {
            options.shared.warnings.push_back(
                fmt::format("'{0}' is not replaced in --shell, because a body could inject code. "
                            "Read the body from stdin, or write sh -c 'LINE' sh {0} and use $1. If "
                            "{0} is meant for another program, add -I ''",
                            each));
            return;
        }
    }
}

/// `shell = cd /srv ; ./job` would acknowledge every task without running the job.
void refuse_cut_shell_line(const command_line& line) {
    const auto found = line.cut.find("--shell");
    if (found == line.cut.end() || !is_only_setup(found->second.value))
        return;
    const sourced_value& setting = found->second;
    const char quote = setting.uncut_value.find('\'') == std::string::npos ? '\'' : '"';
    throw usage_error(
        fmt::format("{}: a comment cuts the value of 'shell' to `{}`, which runs no job; {}",
                    setting.place, setting.value,
                    setting.uncut_value.find(quote) == std::string::npos
                        ? fmt::format("write: shell = {0}{1}{0}", quote, setting.uncut_value)
                        : "remove the space before each ';' that is part of the command"));
}

/// Only names that other programs hardly use are reported, because COMMAND may have its own
/// --timeout or --once.
void warn_of_late_option(const std::vector<std::string>& arguments, worker_options& options) {
    static constexpr auto distinctive = std::to_array<std::string_view>(
        {"--ack-deadline",    "--batch-wait",     "--child-max-memory", "--child-max-tasks",
         "--exit-when-empty", "--exit-when-idle", "--fail-codes",       "--failed-queue",
         "--final-newline",   "--max-crashes",    "--no-roll-call",     "--on-lost",
         "--ordinary-queues", "--pass-url",       "--pause-check",      "--require-command",
         "--share-stderr",    "--shared-burst",   "--shared-jobs",      "--shared-limit",
         "--shared-rate",     "--stay-open",      "--stop-codes"});
    const auto dashes = std::ranges::find(arguments, "--");
    for (auto word = arguments.end() - std::ssize(options.command); word < dashes; ++word) {
        if (word->substr(word->rfind('/') + 1).starts_with("taskwire"))
            return; // the remaining options belong to that nested taskwire command
        const std::string name = word->substr(0, word->find('='));
        if (std::ranges::count(distinctive, name) > 0) {
            options.shared.warnings.push_back(
                fmt::format("{} comes after COMMAND, so '{}' gets it; put the worker's options "
                            "before COMMAND, or -- before COMMAND if that is intended",
                            name, options.command.front()));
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
        if (options.runs_commands() && !options.shared.must_exist)
            check_work_queue_name(each.name);
        each.failed = choice.empty() ? failed_queue_of(each.name) : choice;
        if (std::ranges::count(options.queues, choice, &queue_choice::name) > 0) {
            throw usage_error(
                "--failed-queue must not be QUEUE itself: failed tasks would run forever");
        }
    }
}

[[noreturn]] void refuse_missing_command(const std::string& config) {
    throw usage_error(config.empty() ? "a command is required: give COMMAND or --shell"
                                     : fmt::format("a command is required: add `shell = LINE` to "
                                                   "{}, before the first section or under [worker]",
                                                   config));
}

void check_no_stdin(const command_line& line, worker_options& options) {
    if (!options.runs_commands())
        warn_if_typed(line, {"--no-stdin"}, "without a command", options.shared.warnings);
    else if (options.has_no_stdin && options.batch_size &&
             !wants_file(options.command, options.body_placeholder))
        throw usage_error(
            "--batch with --no-stdin needs {file}, or the command would not get the bodies");
}

void complete(worker_options& options, const raw_options& raw, const command_line& line) {
    if (options.queues.front().name.empty())
        throw usage_error("QUEUE is missing");
    check_queue(options.queues.front().name);
    if (!options.command.empty())
        refuse_url(options.command.front()); // later messages would show its password
    if (line.given.contains("--shell")) {
        if (!options.command.empty()) {
            throw usage_error(
                fmt::format("unexpected argument '{}'; --shell already gives the command",
                            options.command.front()));
        }
        refuse_cut_shell_line(line);
        options.command = shell_command(raw.shell_line);
        warn_of_placeholder(raw.shell_line, options);
        options.body_placeholder.clear(); // a body could be code
    } else if (!options.command.empty() && options.command.front().empty()) {
        throw usage_error("COMMAND is empty");
    }
    if (raw.requires_command && !options.runs_commands())
        refuse_missing_command(options.shared.config);
    if (!raw.scheduling.instance.empty() && !options.drain_timeout)
        options.drain_timeout = instance_drain_timeout;
    if (options.skips_roll_call || !options.runs_commands())
        warn_if_typed(line, {"--share-stderr"}, "without a command and the roll call",
                      options.shared.warnings);
    if (options.runner() == runner_kind::process)
        warn_if_typed(line, {"--prefetch"}, "on a command without --stay-open; see --jobs",
                      options.shared.warnings);
    check_child_options(line, options);
    check_no_stdin(line, options);
    check_result_options(line, options);
    if (options.runner() == runner_kind::stay_open && !line.given.contains("--prefetch"))
        options.prefetch_count = 1; // make_scheduler_options raises it to one for each slot
    if (options.final_newline && options.keeps_exact_body)
        throw usage_error("give either --final-newline or --no-final-newline");
    if (!line.given.contains("--on-lost")) // a limit of one serves as a lock
        options.kills_on_lost = raw.scheduling.shared_jobs == 1U;
    if (raw.once) {
        if (options.task_count_max.value_or(1) != 1)
            throw usage_error("--once means --max-tasks 1; give only one of them");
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
    name_failed_queues(options, raw.failed_queue);
    complete_scheduling(raw.scheduling, options);
}

} // namespace

std::optional<std::string> parse_worker_options(const std::vector<std::string>& arguments,
                                                worker_options& out) {
    worker_options options;
    raw_options raw;
    const command_line line =
        parse_command_line(table_of(options, raw), arguments, options.shared.warnings);
    if (line.answer)
        return line.answer;
    read_operands(arguments, line, raw.scheduling, options);
    warn_of_late_option(arguments, options);
    complete(options, raw, line);
    options.is_breaker_explicit = line.given.contains("--breaker");
    if (line.given.contains("--start-timeout"))
        options.start_allowance = options.start_timeout;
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
