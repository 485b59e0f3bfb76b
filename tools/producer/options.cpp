#include <producer/options.hpp>

#include <broker/work_queue_name.hpp>
#include <cli/takes.hpp>
#include <producer/delimiter.hpp>
#include <producer/help_text.hpp>
#include <task_format/delay.hpp>
#include <task_format/queue_plan.hpp>
#include <task_format/trace_context.hpp>
#include <units/duration.hpp>
#include <units/size.hpp>
#include <units/time_point.hpp>

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <cstdlib>

namespace taskwire::tools::producer {

namespace {

constexpr std::uint64_t body_size_max_default = std::uint64_t{128} << 20U;

/// What the parser fills and check() turns into producer_options.
struct raw_options {
    bool lines = false;
    bool null = false;
    bool whole = false;
    std::string delimiter;
    std::vector<std::string> headers;
    std::vector<std::string> files;
    std::string exchange;
    bool stop_on_error = false;
};

option_group input_options(producer_options& out, raw_options& raw) {
    record_options& records = out.records;
    records.size_max = body_size_max_default;
    return {
        "Input",
        {{"-l,--lines", takes::nothing(raw.lines),
          "Publish each line of stdin as a task (the default)"},
         {"-0,--null", takes::nothing(raw.null), "Split stdin at NUL bytes instead of newlines"},
         {"-d,--delimiter", takes::text("STRING", raw.delimiter), "Split stdin at STRING",
          "STRING can have the escapes of xargs, such as '\\t' or '\\0'."},
         {"-w,--whole", takes::nothing(raw.whole), "Publish all of stdin as one task"},
         {"--jsonl", takes::nothing(out.jsonl),
          "Read each task and its properties from a JSON line",
          "An object has body or body_base64, and any of id, headers, priority, routing_key, "
          "delay, at, ttl, type, correlation_id, reply_to, content_type and app_id. These fields "
          "override the options."},
         {"-f,--file", takes::texts("FILE...", raw.files),
          "Publish the content of each file as a task",
          "The header `filename` has the name of the file."},
         {"--keep-empty", takes::nothing(records.keep_empty),
          "Publish empty lines instead of skipping them"},
         {"--max-size",
          takes::parsed("SIZE", records.size_max, parse_size, spell_size(records.size_max)),
          "Refuse tasks that are larger than SIZE"}}};
}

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
          "The task must be consumed by taskwire worker. Any other consumer can receive it too "
          "early."},
         {"--at", takes::parsed("WHEN", out.begin_at, parse_begin),
          "Like --delay, but until a point in time",
          "WHEN is like 2026-12-24T18:00Z or 2026-12-24T18:00+01:00. Without an offset, it is "
          "local time."},
         {"--id", takes::one_of("HOW", out.id, ids), "How to choose message ids",
          "HOW is uuid, sha256 (a hash of the body) or line (the line number)."},
         {"--transient", takes::nothing(task.transient), "Publish non-persistent messages",
          "A classic queue loses them when the broker restarts."}}};
}

option_group delivery_options(producer_options& out, raw_options& raw) {
    const auto parse_both = [](const std::string& text, producer_options& to) {
        return parse_window(text, to.window_count, to.window_bytes);
    };
    const std::string window = fmt::format("{},{}", out.window_count, spell_size(out.window_bytes));
    return {
        "Delivery",
        {{"-W,--window", takes::parsed("N[,SIZE]", out, parse_both, window),
          "Limit the number and total size of unconfirmed tasks"},
         {"--confirm-timeout", takes::time(out.confirm_timeout, parse_positive_duration),
          "How long to wait for a confirm", "After that, the outcome of the task is unknown."},
         {"--stop-on-error", takes::nothing(raw.stop_on_error),
          "Stop at the first task that is refused"},
         {"--max-errors", takes::number(out.errors_max), "Stop after N tasks have been refused"},
         {"--rejects", takes::text("FILE", out.rejects),
          "Save unconfirmed tasks in FILE, to publish them again later"},
         {"--print",
          takes::one_of("WHAT", out.print,
                        {{"id", print_choice::id}, {"json", print_choice::json}}),
          "Print a line for each confirmed task, in input order", "WHAT is id or json."}}};
}

command_table table_of(producer_options& out, raw_options& raw) {
    command_table table{
        .name = "producer",
        .help = help_text(),
        .groups = {input_options(out, raw), message_options(out, raw), delivery_options(out, raw)},
        .only_one = {{"lines", "null", "delimiter", "whole", "jsonl"},
                     {"stop-on-error", "max-errors"},
                     {"delay", "at"}},
        .section = "producer",
        .operands = "a QUEUE or BODY"};
    add_shared_options(table, out.shared, {.reconnect = reconnect_default});
    return table;
}

void check_framing(const command_line& line, const raw_options& raw, producer_options& out) {
    const bool delimited = line.given.contains("--delimiter");
    if (int{raw.lines} + int{raw.null} + int{raw.whole} + int{delimited} > 1)
        throw usage_error("give only one of --lines, --null, --delimiter and --whole");
    if (out.jsonl && (raw.null || raw.whole || delimited))
        throw usage_error(
            "--jsonl reads lines, so it cannot be combined with --null, --delimiter or --whole");
    out.records.skip_blank = out.jsonl;
    if (raw.null)
        out.records.cut = framing::null;
    if (raw.whole)
        out.records.cut = framing::whole;
    if (delimited) {
        out.records.cut = framing::delimiter;
        out.records.delimiter = unescape_delimiter(raw.delimiter);
    }
}

void check_properties(const raw_options& raw, producer_options& out) {
    auto& properties = out.properties;
    for (const std::string& each : raw.headers) {
        const std::size_t equals = each.find('=');
        if (equals == std::string::npos || equals == 0)
            throw usage_error(fmt::format("--header: '{}' is not of the form NAME=VALUE", each));
        properties.headers.emplace_back(each.substr(0, equals), each.substr(equals + 1));
        const std::string& name = properties.headers.back().first;
        if (name.size() > short_string_size_max)
            throw usage_error(fmt::format("--header: a name must not be longer than {} bytes",
                                          short_string_size_max));
        if (name == "CC" || name == "BCC")
            throw usage_error(
                fmt::format("--header: the broker accepts {} only as a list; use --{}", name,
                            name == "CC" ? "cc" : "bcc"));
    }
    const auto variable = [](const char* name) {
        const char* const value = std::getenv(name);
        return value != nullptr ? value : "";
    };
    add_trace_context(properties.headers, variable("TRACEPARENT"), variable("TRACESTATE"));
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
            throw usage_error("--routing-key needs --exchange");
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
    if (!raw.files.empty()) {
        out.input = input_kind::files;
        out.files = raw.files;
        out.files.insert(out.files.end(), operands.begin(), operands.end());
    } else if (!operands.empty() && !names_stdin) {
        out.input = input_kind::bodies;
        out.bodies = std::move(operands);
    }
    if (out.jsonl && out.input != input_kind::standard_input)
        throw usage_error("--jsonl reads stdin, and takes no BODY or --file: write < FILE");
}

/// A delayed task waits in queues that lead back to QUEUE.
void check_delay(producer_options& out) {
    if (!out.delay && !out.begin_at)
        return;
    if (out.delay && out.begin_at)
        throw usage_error("give either --delay or --at");
    const char* const name = out.delay ? "--delay" : "--at";
    if (const std::string fault = fault_of_delay(out, name); !fault.empty())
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

/// What --rejects holds must give the same tasks when it is fed again.
void check_rejects(const producer_options& out) {
    if (!out.rejects.empty() && out.input == input_kind::bodies &&
        !survive_framing(out.bodies, out.records))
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
    check_framing(line, raw, out);
    check_properties(raw, out);
    check_target(line, raw, out);
    check_delay(out);
    check_delivery(raw, out);
    check_rejects(out);
    return std::nullopt;
}

std::string parse_window(const std::string& text, std::size_t& count, std::size_t& bytes) {
    const std::size_t comma = std::min(text.find(','), text.size());
    std::size_t number = 0;
    const char* end = text.data() + comma;
    const auto [stop, fault] = std::from_chars(text.data(), end, number);
    if (fault != std::errc{} || stop != end || number == 0)
        return fmt::format("'{}' is not N or N,SIZE with N at least 1", text);
    std::uint64_t size = bytes;
    if (comma < text.size())
        if (std::string wrong = parse_size(std::string_view{text}.substr(comma + 1), size);
            !wrong.empty())
            return wrong;
    if (size == 0)
        return "the window's size must be at least 1";
    count = number;
    bytes = size;
    return {};
}

/// Who types 0 mostly wants the opposite of what the broker does then.
std::string parse_ttl(std::string_view text, std::chrono::milliseconds& out) {
    std::string fault = parse_duration(text, out);
    if (fault.empty() && out.count() == 0)
        return "0 would drop each task immediately unless a worker is idle; for no expiry, omit "
               "--ttl";
    return fault;
}

std::string parse_begin(const std::string& text, std::chrono::system_clock::time_point& out) {
    wall_time found;
    if (std::string fault = parse_time_point(text, found); !fault.empty())
        return fault;
    const auto now =
        std::chrono::floor<std::chrono::milliseconds>(std::chrono::system_clock::now());
    if (found > now + 10 * duration_max)
        return fmt::format("'{}' is more than a hundred years away", text);
    out = found;
    return {};
}

std::string fault_of_delay(const producer_options& options, std::string_view name) {
    if (options.exchange)
        return fmt::format("{} needs a QUEUE, so it cannot be combined with --exchange", name);
    if (options.properties.ttl)
        return fmt::format("{} and --ttl cannot be combined, because a delayed task loses its ttl",
                           name);
    if (!options.properties.cc.empty() || !options.properties.bcc.empty())
        return fmt::format("{} delays the task for QUEUE only; the queues of --cc and --bcc would "
                           "get it immediately",
                           name);
    return {};
}

command_table manual_table() {
    static producer_options options;
    static raw_options raw;
    return table_of(options, raw);
}

} // namespace taskwire::tools::producer
