#include <commands/worker/options/options.hpp>

#include <commands/worker/options/child_options.hpp>
#include <commands/worker/options/command_options.hpp>
#include <commands/worker/options/option_table.hpp>
#include <commands/worker/options/result_options.hpp>
#include <commands/worker/options/scheduling_options.hpp>
#include <common/cli/failed_queue_option.hpp>
#include <queues/broker/queues.hpp>
#include <queues/broker/work_queue_name.hpp>

#include <algorithm>

namespace taskwire::tools::worker {

namespace {

/// The default of --drain-timeout with --instance. The systemd unit cannot pass this value itself,
/// because an argument or an environment variable would override the config file.
constexpr std::chrono::seconds instance_drain_timeout{60};

void name_failed_queues(worker_options& options, std::string choice) {
    if (is_failure_action(choice)) {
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

void complete(worker_options& options, const raw_options& raw, const command_line& line) {
    if (options.queues.front().name.empty())
        throw usage_error("QUEUE is missing");
    check_queue(options.queues.front().name);
    if (!options.command.empty())
        refuse_url(options.command.front()); // later messages would show its password
    complete_command(raw, line, options);
    if (!raw.scheduling.instance.empty() && !options.drain_timeout)
        options.drain_timeout = instance_drain_timeout;
    if (options.skips_roll_call || !options.runs_commands())
        warn_if_typed(line, {"--share-stderr"}, "without a command and the roll call",
                      options.shared.warnings);
    if (options.runner() == runner_kind::process)
        warn_if_typed(line, {"--prefetch"}, "on a command without --stay-open; see --jobs",
                      options.shared.warnings);
    check_child_options(line, options);
    check_result_options(line, options);
    if (options.runner() == runner_kind::stay_open && !line.given.contains("--prefetch"))
        options.prefetch_count = 1; // make_scheduler_options raises it to one for each slot
    if (options.final_newline && options.keeps_exact_body)
        throw usage_error("give either --final-newline or --no-final-newline");
    if (!line.given.contains("--on-lost")) // a limit of one serves as a lock
        options.kills_on_lost = raw.scheduling.shared_jobs == 1U;
    if (options.runs_once) {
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
    const command_table table = table_of(options, raw);
    const command_line line = parse_command_line(table, arguments, options.shared.warnings);
    if (line.answer)
        return line.answer;
    read_operands(arguments, line, raw.scheduling, options);
    refuse_late_options(arguments, table, line, options);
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
