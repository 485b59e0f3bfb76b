#include <commands/worker/options/scheduling_options.hpp>

#include <common/cli/option_value.hpp>
#include <common/cli/takes.hpp>
#include <common/encoding/text.hpp>
#include <common/task_format/limit_queues.hpp>
#include <common/units/rate.hpp>

#include <algorithm>
#include <charconv>
#include <expected>
#include <format>
#include <random>
#include <string_view>

namespace taskwire::tools::worker {
namespace {

constexpr std::string_view decimal_digits = "0123456789";

/// The shortest interval between starts under --shared-rate. At a higher rate, a permit's period
/// would be too short for a timer.
constexpr std::chrono::milliseconds shared_interval_min{1};

std::expected<std::chrono::nanoseconds, std::string> parse_rate(const std::string& text) {
    return read_rate(text).transform(&typed_rate::interval);
}

std::expected<typed_rate, std::string> parse_shared_rate(const std::string& text) {
    auto rate = read_rate(text);
    if (rate && rate->interval() < shared_interval_min)
        return std::unexpected(
            std::format("'{}' is more than 1000/s; give each worker a --rate instead", text));
    return rate;
}

/// Splits a value of --queue at its commas, except at `\,`. Blanks around a comma are dropped.
std::vector<std::string> split_queue_list(std::string_view list) {
    std::vector<std::string> items;
    std::size_t start = 0;
    for (std::size_t at = 0; at < list.size(); ++at) {
        if (list[at] == ',' && (at == 0 || list[at - 1] != '\\')) {
            items.emplace_back(trimmed(list.substr(start, at - start)));
            start = at + 1;
        }
    }
    items.emplace_back(items.empty() ? list : trimmed(list.substr(start)));
    return items;
}

std::string unescape_commas(std::string name) {
    for (auto at = name.find("\\,"); at != std::string::npos; at = name.find("\\,", at + 1))
        name.erase(at, 1);
    return name;
}

/// Decodes systemd's `\xNN`. Unlike its %I this keeps '-', which is common in queue names.
std::string unescape_instance(std::string name) {
    constexpr std::size_t escape_size = 4;
    for (auto at = name.find("\\x"); at != std::string::npos; at = name.find("\\x", at + 1)) {
        const std::string digits = name.substr(at + 2, 2);
        const char* const end = digits.data() + digits.size();
        unsigned char byte = 0;
        if (digits.size() == 2 && std::from_chars(digits.data(), end, byte, 16).ptr == end)
            name.replace(at, escape_size, 1, static_cast<char>(byte));
    }
    return name;
}

/// Parses NAME or NAME:WEIGHT. A name may contain colons, so only digits after the last colon count
/// as a weight.
queue_choice parse_queue(const std::string& text) {
    const std::size_t colon = text.find_last_not_of(decimal_digits);
    if (colon == std::string::npos || text[colon] != ':')
        return {unescape_commas(text)};
    const auto weight = parse_number(text.substr(colon + 1), {1, job_count_max});
    if (!weight) {
        throw usage_error(std::format("--queue {0}: a weight is 1 to {1}; if that is the whole "
                                      "name, write {0}:1",
                                      text, job_count_max));
    }
    return {unescape_commas(text.substr(0, colon)), static_cast<std::uint32_t>(*weight)};
}

/// Adds one item of --queue; returns its weight.
std::uint32_t add_queue(const std::string& text, worker_options& out) {
    const queue_choice next = parse_queue(text);
    if (const std::string fault = fault_of_name(next.name); !fault.empty())
        throw usage_error("--queue " + fault);
    if (std::ranges::count(out.queues, next.name, &queue_choice::name) > 0)
        throw usage_error(std::format("--queue {} is given twice", next.name));
    if (out.is_strict && next.weight > 1)
        throw usage_error("--strict uses the order of the queues; remove their weights");
    return out.queues.emplace_back(next).weight;
}

/// Refuses `mails,4`, which is Sidekiq's syntax for a weight, but would name two queues here. A
/// list that has only numbers, such as `1,2`, is accepted as a list of queues.
void refuse_weight_after_comma(const std::vector<std::string>& items) {
    const auto is_number = [](const std::string& text) {
        return !text.empty() && text.find_first_not_of(decimal_digits) == std::string::npos;
    };
    for (std::size_t at = 1; at < items.size(); ++at) {
        if (is_number(items[at]) && !is_number(items[at - 1])) {
            throw usage_error(std::format("--queue {0},{1}: write {2}:{1} for a weight, or "
                                          "{0},{1}:1 for a queue named {1}",
                                          items[at - 1], items[at],
                                          parse_queue(items[at - 1]).name));
        }
    }
}

void check_batch(const worker_options& options) {
    if (!options.runs_commands())
        throw usage_error("--batch needs a COMMAND");
    if (const placeholder* const found = options.parsed_command.find([](const placeholder& each) {
            return each.is_body_text() || each.kind == placeholder_kind::id;
        }))
        throw usage_error(
            std::format("{0} cannot be used with --batch: the bodies are on stdin, or in "
                        "{{file}}. If {0} is meant for COMMAND, add -I ''",
                        found->name));
}

scheduling::permit_limit plan_shared_rate(const typed_rate& rate, std::uint64_t burst,
                                          worker_options& options) {
    if (burst == 1)
        return scheduling::permits_for_rate(rate.count, rate.span);
    const std::string setting =
        std::format("--shared-burst {} with --shared-rate {}", burst, options.shared_rate_text);
    if (burst > rate.count)
        throw usage_error(std::format(
            "{} would exceed the rate; lower the burst, or give the rate for a longer TIME",
            setting));
    if (rate.span / (rate.count / burst) > record_lifetime_max)
        throw usage_error(setting +
                          " would have to remember starts for more than two days; lower the burst");
    const auto limit = scheduling::permits_for_burst(rate.count, rate.span, burst);
    if (!limit.has_burst())
        throw usage_error(
            setting + " is no more than the rate allows in about a second; remove --shared-burst");
    const std::uint64_t unused = rate.count % burst;
    if (unused * 100 > rate.count * 3) {
        options.shared.warnings.push_back(
            std::format("{0} uses only {1} of the {2} starts; choose a burst that divides {2}",
                        setting, rate.count - unused, rate.count));
    }
    return limit;
}

void complete_shared_limits(const raw_scheduling& raw, worker_options& options) {
    if (raw.shared_jobs)
        options.shared_limits.push_back({.count = *raw.shared_jobs});
    if (raw.shared_rate)
        options.shared_limits.push_back(
            plan_shared_rate(*raw.shared_rate, raw.shared_burst.value_or(1), options));
    else if (raw.shared_burst)
        throw usage_error("--shared-burst needs a --shared-rate");
    if (options.shared_limits.empty()) {
        if (!options.limit_name.empty())
            throw usage_error("--shared-limit needs --shared-jobs or --shared-rate");
        return;
    }
    const std::string option = raw.shared_jobs ? "--shared-jobs" : "--shared-rate";
    if (raw.shared_jobs && !options.runs_commands())
        throw usage_error("--shared-jobs needs a COMMAND");
    if (raw.shared_rate && options.batch_size)
        throw usage_error("--shared-rate cannot be used with --batch; use --shared-jobs or --rate");
    if (options.runner() == runner_kind::stay_open && options.prefetch_count > options.jobs)
        throw usage_error(option + " takes a task only when it may start; remove --prefetch");
    if (options.limit_name.empty() && options.queues.size() > 1)
        throw usage_error(option + " applies to all of the worker's queues together; name that "
                                   "limit with --shared-limit NAME");
    if (options.limit_name.empty())
        options.limit_name = options.queues.front().name;
    refuse_url(options.limit_name);
    if (options.limit_name.starts_with("amq."))
        throw usage_error("the broker reserves names that start with amq.; give another name with "
                          "--shared-limit");
    try {
        plan_limit_queues(options.limit_name, false);
    } catch (const queue_name_error&) {
        throw usage_error(
            "the name of the limit is too long; give a shorter one with --shared-limit");
    }
}

} // namespace

option_group scheduling_options(worker_options& out, raw_scheduling& raw) {
    const auto read_shared_rate = [&out](const std::string& text) {
        out.shared_rate_text = text;
        return parse_shared_rate(text);
    };
    return {
        "Queues, rate and batches",
        {{"--queue", takes::texts("NAME[:N]", raw.queues),
          "Serve NAME with weight N, instead of QUEUE",
          "For several queues, repeat the option or give a list such as a:4,b. Write \\, for a "
          "comma in a name. Queues that have tasks share the slots in proportion to their weights, "
          "which default to 1. Without --strict, --jobs defaults to the sum of the weights."},
         {"--instance", takes::text("NAME", raw.instance),
          "The %i of a systemd unit, as the default queue",
          "\\xNN escapes are decoded, and --drain-timeout defaults to 60s.", traits::rare},
         {"--strict", takes::nothing(out.is_strict), "Serve the queues in strict priority order",
          "A queue is served only while all queues listed before it are empty."},
         {"--poll", takes::nothing(out.always_polls),
          "Poll for tasks instead of waiting with a consumer",
          "The worker then holds no task of an ordinary queue while a batch fills, so workers with "
          "a long --batch-wait can share it. A task can wait 250ms for an idle worker, and a "
          "federated queue gets no tasks from its upstream.",
          traits::rare},
         {"--ordinary-queues", takes::nothing(out.assumes_ordinary_queues),
          "Treat queues with unreadable properties as ordinary",
          "An ordinary queue is not auto-delete, does not expire, and has no single active "
          "consumer. A worker without the configure permission cannot check that, so by default it "
          "keeps a consumer during a pause, which holds a task. With this option, the broker can "
          "delete a queue that is not ordinary.",
          traits::distinctive_and_rare},
         {"--rate", takes::parsed("N/TIME", out.rate.interval, parse_rate),
          "Limit how often tasks start, such as 10/s or 30/m",
          "The limit applies to this worker alone. The other tasks stay in the queue."},
         {"--burst", takes::number(raw.burst, {1, 65'535}),
          "Number of tasks that may start at once under --rate",
          "The default is what the rate allows in 100ms, and at least 1.", traits::rare},
         {"--shared-jobs", takes::number(raw.shared_jobs, {1, job_count_max}),
          "Run at most N tasks at once, over all workers",
          "Give every worker the same value, up to 1000. --jobs still limits each worker. This is "
          "a throttle, not a lock: the command of a frozen or disconnected worker can overlap with "
          "another. With a limit of 1, --on-lost defaults to kill.",
          traits::distinctive},
         {"--shared-rate", takes::parsed("N/TIME", raw.shared_rate, read_shared_rate),
          "Limit how often tasks start, over all workers",
          "Give every worker the same value, from 1/d to 1000/s. Retries count as starts.",
          traits::distinctive},
         {"--shared-burst", takes::number(raw.shared_burst, {1, shared_burst_max}),
          "Let N tasks start at once under --shared-rate",
          "The rate still holds over its TIME: 1000/h with a burst of 100 allows 100 starts in any "
          "6 minutes. Choose a divisor of the rate's number, and give every worker the same value. "
          "By default, starts are evenly spaced.",
          traits::distinctive_and_rare},
         {"--shared-limit", takes::text("NAME", out.limit_name),
          "Share these limits among several queues",
          "Workers with the same NAME count together. The default is the name of the queue.",
          traits::distinctive},
         {"--batch", takes::number(out.batch_size, {1, 10'000}),
          "Give one command up to N bodies, one per line of stdin",
          "If the command fails, or stops in the middle of its stdin, each task of the batch is "
          "run "
          "again on its own."},
         {"--batch-wait", takes::time(out.batch_wait), "How long to wait for a batch to fill",
          "The limit is half of --ack-deadline.", traits::distinctive}}};
}

void read_operands(const std::vector<std::string>& arguments, const command_line& line,
                   const raw_scheduling& raw, worker_options& out) {
    const auto dashes = std::ranges::find(arguments, "--");
    const auto is_word = [](const std::string& each) { return !each.empty() && each != "--"; };
    const bool has_early_operand = std::ranges::count_if(line.operands, is_word) >
                                   std::count_if(dashes, arguments.end(), is_word);
    const bool has_queue_option = !raw.queues.empty() || !raw.instance.empty();
    if (!has_queue_option || (has_early_operand && !line.typed.contains("--queue"))) {
        out.queues = {{line.operands.front()}};
        out.command.assign(line.operands.begin() + 1, line.operands.end());
        return;
    }
    if (has_early_operand)
        throw usage_error(
            "with --queue, name every queue in that option, and put -- before COMMAND");
    if (dashes != arguments.end())
        out.command.assign(dashes + 1, arguments.end());
    if (raw.queues.empty()) {
        out.queues = {{unescape_instance(raw.instance)}};
        return;
    }
    if (!out.command.empty() && line.given.contains("--shell") && !line.typed.contains("--queue")) {
        throw usage_error(
            "QUEUE conflicts with the queues in $TASKWIRE_QUEUE or --config; remove one of them");
    }
    std::size_t weight = 0;
    for (const std::string& list : raw.queues) {
        const std::vector<std::string> items = split_queue_list(list);
        // Refuse a URL first, because the other error messages would print its password.
        std::ranges::for_each(items, refuse_url);
        refuse_weight_after_comma(items);
        for (const std::string& each : items)
            weight += add_queue(each, out);
    }
    if (!line.given.contains("--jobs") && !out.is_strict)
        out.jobs = weight;
}

void complete_scheduling(const raw_scheduling& raw, worker_options& options) {
    if (options.runs_commands() && options.jobs > job_count_max) {
        throw usage_error(std::format("the weights add up to {} slots, and the limit is {}; lower "
                                      "them, or give --jobs",
                                      options.jobs, job_count_max));
    }
    if (options.queues.size() > 1 && !options.shared.bind.empty()) {
        throw usage_error("--bind needs a single queue, because each bound queue would get every "
                          "task; bind them one by one with taskwire producer --create --bind");
    }
    if (options.batch_size)
        check_batch(options);
    if (options.batch_size && options.batch_wait > options.ack_deadline / 2)
        throw usage_error("--batch-wait must be at most half of --ack-deadline");
    complete_shared_limits(raw, options);
    if (options.rate.interval.count() == 0) {
        if (raw.burst)
            throw usage_error(
                raw.shared_rate
                    ? "--burst applies only to --rate, not to --shared-rate; use --shared-burst"
                    : "--burst needs a --rate");
        return;
    }
    const auto soon =
        std::max<std::int64_t>(scheduling::rate_limiter::lead / options.rate.interval, 1);
    options.rate.burst = raw.burst ? *raw.burst : soon;
    // Prefetch only as many tasks as the rate lets start soon. Further tasks would only wait in
    // this worker.
    options.prefetch_count =
        static_cast<std::uint16_t>(std::min<std::int64_t>(options.prefetch_count, soon));
}

scheduling::scheduler_options make_scheduler_options(const worker_options& from) {
    using scheduling::long_run_policy;
    scheduling::scheduler_options result{
        .batch_wait = from.batch_wait,
        .weights = {},
        .is_strict = from.is_strict,
        .always_polls = from.always_polls,
        .seed = from.fetches_on_demand() ? std::random_device{}() : 0,
        .rate = from.rate,
        .shared_limits = from.shared_limits,
        .task_count_max = from.task_count_max,
        .retries = from.retries,
        .breaker_threshold = from.failure_count_max,
        .counts_every_failure =
            from.is_breaker_explicit || from.retries.at_end == scheduling::failure_action::drop,
        .ack_deadline = from.ack_deadline,
        .long_runs = from.shared.must_exist ? long_run_policy::warn : long_run_policy::lease,
        .lease_time = from.lease_time,
        .kills_on_loss = from.kills_on_lost,
        .has_drain_timeout = from.drain_timeout.has_value()};
    result.awaits_run_starts =
        from.runner() == runner_kind::stay_open && result.start_interval().count() > 0;
    for (const queue_choice& each : from.queues)
        result.weights.push_back(each.weight);
    if (from.runner() == runner_kind::print) {
        // Each body that is waiting to be written to stdout counts as a run, and occupies a slot.
        result.slot_count = result.prefetch = from.prefetch_count;
        result.has_buffer_slots = true;
        result.isolates_suspects = false;
        result.long_runs = long_run_policy::ignore;
    } else {
        // Each slot gets its own consumer, up to consumer_count_max. The broker's consumer timeout
        // closes a whole channel, so a late acknowledgement then interrupts no other slot's task.
        result.slot_count = result.consumer_count = from.jobs;
        result.batch_size = std::min<std::uint64_t>(
            from.batch_size.value_or(1), from.task_count_max.value_or(scheduling::unlimited));
        result.prefetch = result.slot_count * result.batch_size;
        if (from.runner() == runner_kind::stay_open) // each consumer gets the same share
            result.prefetch *= std::max<std::size_t>(from.prefetch_count / from.jobs, 1);
    }
    return result;
}

scheduling::lifecycle_options make_lifecycle_options(const worker_options& from) {
    return {.ends_when_empty = from.exit_when_empty,
            .idle_time_max = from.exit_when_idle,
            .time_max = from.time_max,
            .drain_time_max = from.drain_timeout,
            .reports_retry = from.runs_once};
}

} // namespace taskwire::tools::worker
