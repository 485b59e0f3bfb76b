#include <commands/producer/options.hpp>

#include <commands/producer/help_text.hpp>
#include <commands/producer/input_options.hpp>
#include <common/cli/takes.hpp>
#include <common/input/task_times.hpp>
#include <common/task_format/format.hpp>
#include <common/task_format/trace_context.hpp>
#include <common/units/duration.hpp>
#include <common/units/size.hpp>
#include <queues/broker/work_queue_name.hpp>
#include <queues/management/api_url.hpp>

#include <unistd.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <cstdlib>
#include <format>

namespace taskwire::tools::producer {

namespace {

/// What the parser fills and check() turns into producer_options.
struct raw_options {
    raw_input input;
    std::vector<std::string> headers;
    std::string exchange;
    bool stop_on_error = false;
};

option_group message_options(producer_options& out, raw_options& raw) {
    task_properties& task = out.properties;
    const takes::choices<id_choice> ids{
        {"uuid", id_choice::uuid}, {"sha256", id_choice::sha256}, {"line", id_choice::line}};
    return {
        "Messages",
        {{"-e,--exchange", takes::text_or_empty("EXCHANGE", raw.exchange),
          "Publish to an exchange instead of QUEUE", "'' is the default exchange."},
         {"-r,--routing-key", takes::text_or_empty("KEY", out.routing_key),
          "Routing key for --exchange", "The default is the empty key, ''."},
         {"-H,--header", takes::texts("NAME=VALUE", raw.headers),
          "Add a header; repeat the option to add more"},
         {"--type", takes::text("TEXT", task.type), "Set `type`, the kind of task"},
         {"--content-type", takes::text("TEXT", task.content_type),
          "Set `content_type`, such as application/json"},
         {"--correlation-id", takes::text("TEXT", task.correlation_id),
          "Set `correlation_id`, to match replies to requests"},
         {"--reply-to", takes::text("QUEUE", task.reply_to),
          "Set `reply_to`, the queue for replies"},
         {"--app-id", takes::text("TEXT", task.app_id), "Set `app_id`, the name of the sender"},
         {"--cc", takes::texts("QUEUE", task.cc), "Also route each task to QUEUE",
          "With --exchange, QUEUE is an additional routing key. Consumers see it in the CC "
          "header."},
         {"--bcc", takes::texts("QUEUE", task.bcc), "Like --cc, but hidden from consumers"},
         {"--priority", takes::number(task.priority, {0, 255}), "Set the priority, from 0 to 255",
          "Quorum queues ignore it before RabbitMQ 4.0, distinguish only 0 to 4 from 5 and above "
          "on 4.0 to 4.2, and have 32 levels from 4.3. A classic queue needs x-max-priority."},
         {"--ttl", takes::time(task.ttl, parse_ttl),
          "Expire a task that has waited in the queue for TIME",
          "The broker drops or dead-letters it."},
         {"--delay", takes::time(out.delay), "Do not start the task until TIME has passed",
          "Only taskwire's workers and library honour this. Any other consumer can receive the "
          "task too early."},
         {"--at", takes::parsed("WHEN", out.begin_at, parse_begin),
          "Like --delay, but until a point in time",
          "WHEN is like 2026-12-24T18:00Z or 2026-12-24T18:00+01:00. Without an offset, it is "
          "local time."},
         {"--id", takes::one_of("HOW", out.id, ids), "How to choose message ids",
          "HOW is uuid, sha256 (a hash of the body) or line (the line number; further records in "
          "line 7 get 7-2, 7-3 and so on)."},
         {"--transient", takes::nothing(task.transient), "Publish non-persistent messages",
          "A classic queue loses them when the broker restarts."}}};
}

option_group delivery_options(producer_options& out, raw_options& raw) {
    const auto parse_both = [&out](const std::string& text) {
        return parse_window(text, out.window_count, out.window_bytes);
    };
    const std::string window = std::format("{},{}", out.window_count, spell_size(out.window_bytes));
    return {
        "Delivery",
        {{"-W,--window",
          {.name = "N[,SIZE]", .target = parse_both, .usual = window},
          "Limit the number and total size of unconfirmed tasks"},
         {"--confirm-timeout", takes::time(out.confirm_timeout, parse_positive_duration),
          "How long to wait for a confirm",
          "After that, the outcome of the task is unknown. Keep it above twice --heartbeat, so "
          "that tasks are published again if a host dies silently. With several URLs, the "
          "producer tries the next host if nothing is confirmed for half of this time."},
         {"--stop-on-error", takes::nothing(raw.stop_on_error),
          "Stop at the first task that is refused"},
         {"--max-errors", takes::number(out.errors_max), "Stop after N tasks have been refused"},
         {"--rejects", takes::text("FILE", out.rejects),
          "Save unconfirmed tasks in FILE, to publish them again later",
          "If the producer stops early, FILE also gets the rest of an input file, but not that of "
          "a pipe. With --wait, it gets the tasks whose results are missing."},
         {"--print",
          takes::one_of("WHAT", out.print,
                        {{"id", print_choice::id}, {"json", print_choice::json}}),
          "Print a line for each confirmed task, in input order",
          "WHAT is id or json. With --wait, json prints an object for each result instead."},
         {"--dry-run", takes::nothing(out.is_dry_run), "Print the tasks instead of publishing them",
          "This needs no broker and no QUEUE. It prints each body, or with --print json each task "
          "as --jsonl reads it."}}};
}

option_group waiting_options(producer_options& out) {
    const takes::choices<queue_type> types{{"classic", queue_type::classic},
                                           {"quorum", queue_type::quorum}};
    return {
        "Results",
        {{"--wait", takes::nothing(out.waits), "Wait for the tasks, and print their output",
          "The workers need --reply. Tasks that fail permanently are named on stderr."},
         {"-k,--keep-order", takes::nothing(out.keeps_order), "Print the results in input order"},
         {"--wait-timeout", takes::time(out.wait_timeout, parse_positive_duration),
          "Stop waiting after TIME (default: no limit)",
          "TIME counts from the first task. Tasks that have not finished stay in the queue."},
         {"--wait-grace", takes::time(out.wait_grace, parse_positive_duration),
          "Give up on missing tasks after TIME",
          "TIME counts from when the queue has no ready, running or waiting task left."},
         {"--reply-queue-type", takes::one_of("TYPE", out.reply_queue_type, types),
          "Type of the queue for the results",
          "TYPE is classic or quorum. With quorum, results keep arriving while a node of a cluster "
          "is down, but each run costs the broker more."}}};
}

command_table table_of(producer_options& out, raw_options& raw) {
    command_table table{
        .name = "producer",
        .help = help_text(),
        .groups = {framing_options(out.reading, raw.input),
                   record_format_options(out.reading, raw.input), message_options(out, raw),
                   delivery_options(out, raw), waiting_options(out)},
        .only_one = {{"lines", "null", "delimiter", "whole", "jsonl", "csv", "records"},
                     {"header-line", "no-header"},
                     {"stop-on-error", "max-errors"},
                     {"delay", "at"}},
        .section = "producer",
        .operands = "a QUEUE or BODY"};
    add_shared_options(table, out.shared, {.reconnect = reconnect_default});
    management::add_api_option(table, out.api_url);
    return table;
}

void check_properties(const raw_options& raw, producer_options& out) {
    auto& properties = out.properties;
    if (out.waits)
        properties.call_timeout = out.wait_timeout;
    for (const std::string& each : raw.headers) {
        const std::size_t equals = each.find('=');
        if (equals == std::string::npos || equals == 0)
            throw usage_error(std::format("--header: '{}' is not of the form NAME=VALUE", each));
        properties.headers.emplace_back(each.substr(0, equals), each.substr(equals + 1));
        const std::string& name = properties.headers.back().first;
        if (name.size() > short_string_size_max)
            throw usage_error(std::format("--header: a name must not be longer than {} bytes",
                                          short_string_size_max));
        if (name == "CC" || name == "BCC")
            throw usage_error(
                std::format("--header: the broker accepts {} only as a list; use --{}", name,
                            name == "CC" ? "cc" : "bcc"));
    }
    const auto variable = [](const char* name) {
        const char* const value = std::getenv(name);
        return value != nullptr ? value : "";
    };
    add_trace_context(properties.headers, variable("TRACEPARENT"), variable("TRACESTATE"));
}

bool is_data_file(const std::string& name) {
    const auto ends_name = [&name](const char* ending) { return name.ends_with(ending); };
    return std::ranges::any_of(std::array{".csv", ".tsv", ".json", ".jsonl"}, ends_name) &&
           ::access(name.c_str(), F_OK) == 0;
}

void check_target(const command_line& line, const raw_options& raw, producer_options& out) {
    std::vector<std::string> operands = line.operands;
    if (!out.shared.bind.empty() && !out.shared.create)
        throw usage_error("--bind needs --create; to publish to an exchange, give --exchange");
    if (line.given.contains("--exchange")) {
        out.exchange = raw.exchange;
        if (out.shared.create)
            throw usage_error("--create needs a QUEUE, so it cannot be combined with --exchange");
    } else {
        if (line.given.contains("--routing-key"))
            throw usage_error(
                "--routing-key needs --exchange; give a queue as an argument instead");
        if (operands.empty() && out.is_dry_run)
            operands.emplace_back("QUEUE");
        if (operands.empty())
            throw usage_error("QUEUE is missing");
        check_queue(operands.front());
        out.queue = operands.front();
        if (out.shared.create)
            check_work_queue_name(out.queue);
        operands.erase(operands.begin());
    }
    const bool names_stdin = operands == std::vector<std::string>{"-"} && !line.ends_with_literal;
    out.may_only_create = line.typed.contains("--create") && out.shared.create && operands.empty();
    if (!raw.input.files.empty()) {
        out.input = input_kind::files;
        out.files = raw.input.files;
        out.files.insert(out.files.end(), operands.begin(), operands.end());
    } else if (!operands.empty() && !names_stdin) {
        out.input = input_kind::bodies;
        out.bodies = std::move(operands);
    }
    if (out.reading.is_structured() && is_data_file(out.queue))
        throw usage_error(
            std::format("{0} reads stdin, but '{1}' stands in place of QUEUE: write QUEUE < {1}",
                        option_of(out.reading), out.queue));
    if (out.reading.format != input_format::plain && out.input != input_kind::standard_input)
        throw usage_error(std::format("{} reads stdin, and takes no BODY or --file: write < FILE",
                                      option_of(out.reading)));
}

/// True if the tasks are marked as lines, so that a worker appends a newline on the command's
/// stdin. That applies to BODY operands, lines, CSV rows and JSON records, unless an option such as
/// --null or --whole asks for the exact bytes.
bool has_line_bodies(const producer_options& options) {
    return options.input != input_kind::files && options.reading.format != input_format::jsonl &&
           options.reading.records.cut == framing::lines;
}

/// Checks --delay and --at. A delayed task waits in delay queues that are named after QUEUE and
/// dead-letter to it, so QUEUE must be given, and must be short enough for those names.
void check_delay(producer_options& out) {
    if (!out.delay && !out.begin_at)
        return;
    if (out.delay && out.begin_at)
        throw usage_error("give either --delay or --at");
    const char* const name = out.delay ? "--delay" : "--at";
    if (const std::string fault = fault_of_delay(defaults_of(out), name); !fault.empty())
        throw usage_error(fault);
    try {
        plan_retry_queues(out.queue, delay_queue_times());
    } catch (const queue_name_error& too_long) {
        throw usage_error(too_long.what());
    }
    if (out.begin_at && *out.begin_at < std::chrono::system_clock::now())
        out.shared.warnings.emplace_back("--at is in the past: the tasks can start immediately");
}

void check_delivery(const raw_options& raw, producer_options& out) {
    if (raw.stop_on_error && out.errors_max)
        throw usage_error("give either --stop-on-error or --max-errors");
    if (raw.stop_on_error)
        out.errors_max = 1;
}

void check_waiting(const command_line& line, const producer_options& out) {
    for (const char* each :
         {"--keep-order", "--wait-timeout", "--wait-grace", "--reply-queue-type"})
        if (!out.waits && line.typed.contains(each))
            throw usage_error(std::format("{} needs --wait", each));
    for (const char* each : {"--reply-to", "--correlation-id"})
        if (out.waits && line.typed.contains(each))
            throw usage_error(
                std::format("{} cannot be combined with --wait, which sets it", each));
    if (out.waits && (!out.properties.cc.empty() || !out.properties.bcc.empty()))
        throw usage_error(
            "--wait cannot be combined with --cc or --bcc, because each copy would reply");
    if (out.waits && out.print == print_choice::id)
        throw usage_error("--wait prints results, not ids; --print json shows both");
}

/// Publishing the --rejects file must reproduce the same tasks, so each BODY must survive being
/// written to that file and read back.
void check_rejects(const producer_options& out) {
    if (!out.rejects.empty() && out.input == input_kind::bodies &&
        !survive_framing(out.bodies, out.reading.records))
        throw usage_error(
            "--rejects needs --null --keep-empty to save a BODY that is empty or has line breaks");
}

} // namespace

std::optional<std::string> parse_producer_options(const std::vector<std::string>& arguments,
                                                  producer_options& out) {
    raw_options raw;
    const command_line line =
        parse_command_line(table_of(out, raw), arguments, out.shared.warnings);
    if (line.answer)
        return line.answer;
    check(out.shared);
    complete_input(line, raw.input, out.reading);
    check_properties(raw, out);
    check_target(line, raw, out);
    out.properties.is_line = has_line_bodies(out);
    check_delay(out);
    check_delivery(raw, out);
    check_waiting(line, out);
    check_rejects(out);
    return std::nullopt;
}

std::expected<void, std::string> parse_window(const std::string& text, std::size_t& count,
                                              std::size_t& bytes) {
    const std::size_t comma = std::min(text.find(','), text.size());
    std::size_t number = 0;
    const char* end = text.data() + comma;
    const auto [stop, fault] = std::from_chars(text.data(), end, number);
    if (fault != std::errc{} || stop != end || number == 0)
        return std::unexpected(std::format("'{}' is not N or N,SIZE with N at least 1", text));
    const auto size =
        comma < text.size() ? parse_size(std::string_view{text}.substr(comma + 1)) : bytes;
    if (!size)
        return std::unexpected(size.error());
    if (*size == 0)
        return std::unexpected("the window's size must be at least 1");
    count = number;
    bytes = *size;
    return {};
}

task_defaults defaults_of(const producer_options& options) {
    return {.queue = options.queue,
            .exchange = options.exchange,
            .routing_key = options.routing_key,
            .id = options.id,
            .properties = options.properties,
            .start = start_of(options)};
}

command_table manual_table() {
    static producer_options options;
    static raw_options raw;
    return table_of(options, raw);
}

} // namespace taskwire::tools::producer
