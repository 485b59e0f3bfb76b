#include <common/task_format/roll_call.hpp>

#include <common/encoding/text.hpp>

#include <taskwire/printable.hpp>

#include <algorithm>
#include <array>

namespace taskwire::tools {

namespace {

constexpr std::size_t roll_call_size_max = std::size_t{128} << 10U;
constexpr std::size_t reported_text_size_max = 255;
constexpr std::size_t reported_delay_count_max = 32;
/// Reported numbers are capped so that their sums cannot overflow.
constexpr std::uint64_t reported_number_max = std::uint64_t{1} << 40U;
/// A roll-call queue expires when unused, because auto-delete does not act on a queue whose
/// consumers were lost in a broker crash.
constexpr std::int64_t unused_roll_call_ms = 60'000;
constexpr std::array<std::string_view, 3> cancel_mode_names{"find", "cancel", "end"};
constexpr std::uint64_t selection_lifetime_ms_max = 600'000;

nlohmann::json parse_object(std::string_view text) {
    constexpr int depth_max = 4;
    const auto is_shallow = [](int depth, auto /*event*/, const auto& /*parsed*/) {
        return depth <= depth_max;
    };
    const nlohmann::json parsed =
        text.size() > roll_call_size_max ? nullptr : nlohmann::json::parse(text, is_shallow, false);
    return parsed.is_object() ? parsed : nlohmann::json::object();
}

/// Returns JSON null if the member is missing.
const nlohmann::json& member_of(const nlohmann::json& object, const char* name) {
    static const nlohmann::json missing;
    const auto found = object.find(name);
    return found == object.end() ? missing : *found;
}

std::uint64_t bounded_number(const nlohmann::json& value) {
    return value.is_number_unsigned() ? std::min(value.get<std::uint64_t>(), reported_number_max)
                                      : 0;
}

std::string bounded_text(const nlohmann::json& value) {
    return value.is_string() ? printable(value.get<std::string>().substr(0, reported_text_size_max))
                             : "";
}

nlohmann::ordered_json progress_to_json(const cancel_progress& progress) {
    nlohmann::ordered_json found = nlohmann::ordered_json::array();
    for (const found_task& each : progress.found)
        found.push_back({{"id", each.id}, {"running", each.is_running}});
    return {{"refusal", progress.refusal},
            {"parts", progress.part_count},
            {"leaving", progress.leaving},
            {"ending", progress.ending},
            {"found", std::move(found)}};
}

cancel_progress parse_cancel_progress(const nlohmann::json& object) {
    cancel_progress result{.refusal = bounded_text(member_of(object, "refusal")),
                           .part_count = bounded_number(member_of(object, "parts")),
                           .leaving = bounded_number(member_of(object, "leaving")),
                           .ending = bounded_number(member_of(object, "ending"))};
    for (const nlohmann::json& each : member_of(object, "found"))
        result.found.push_back(
            {bounded_text(member_of(each, "id")), member_of(each, "running") == true});
    return result;
}

} // namespace

std::string roll_call_queue_of(const std::string& queue) {
    return queue + ".roll-call";
}

std::string standby_queue_of(const std::string& queue) {
    return queue + ".reply.standby-roll-call";
}

planned_queue plan_roll_call_queue(std::string name) {
    table arguments;
    arguments.append("x-queue-type", "classic");
    arguments.append("x-expires", unused_roll_call_ms);
    return {std::move(name), std::move(arguments)};
}

std::string pause_marker_of(const std::string& queue) {
    return queue + ".paused";
}

std::string make_question(std::optional<bool> is_paused) {
    return is_paused ? nlohmann::json{{"paused", *is_paused}}.dump() : "{}";
}

std::optional<bool> pause_in_question(std::string_view question) {
    const nlohmann::json parsed = parse_object(question);
    const nlohmann::json& value = member_of(parsed, "paused");
    return value.is_boolean() ? std::optional(value.get<bool>()) : std::nullopt;
}

std::string reply_queue_key(std::string_view reply_queue) {
    constexpr std::size_t key_size = 23;
    return printable(reply_queue.substr(reply_queue.rfind('.') + 1, key_size));
}

std::string progress_line_of(std::string_view output) {
    constexpr std::size_t line_size_max = 200;
    std::string line = last_line(output);
    std::ranges::replace(line, '\t', ' ');
    return printable(shortened(trimmed(line), line_size_max));
}

std::string make_cancel_question(const cancel_request& request) {
    nlohmann::ordered_json fields{
        {"id", request.id},
        {"mode", cancel_mode_names.at(static_cast<std::size_t>(request.mode))},
        {"lifetime_ms", request.lifetime.count()},
        {"parts", request.part_count},
        {"received", request.received}};
    if (request.part) {
        fields["part"] = request.part_number;
        fields["selection"] = to_json(*request.part);
    }
    return nlohmann::ordered_json{{"cancel", std::move(fields)}}.dump();
}

std::optional<cancel_request> cancel_in_question(std::string_view question) {
    const nlohmann::json parsed = parse_object(question);
    const nlohmann::json& fields = member_of(parsed, "cancel");
    const auto number = [&fields](const char* name) {
        return bounded_number(member_of(fields, name));
    };
    const std::string mode_name = bounded_text(member_of(fields, "mode"));
    const auto* const mode = std::ranges::find(cancel_mode_names, mode_name);
    if (mode == cancel_mode_names.end())
        return std::nullopt;
    cancel_request result{.id = bounded_text(member_of(fields, "id")),
                          .mode = static_cast<cancel_mode>(mode - cancel_mode_names.begin()),
                          .lifetime = std::chrono::milliseconds(
                              std::min(number("lifetime_ms"), selection_lifetime_ms_max)),
                          .part_count = number("parts"),
                          .part_number = number("part")};
    if (fields.contains("selection")) {
        result.part = parse_selection(nlohmann::ordered_json(fields["selection"]));
        if (!result.part || result.part->is_everything())
            return std::nullopt;
    }
    const nlohmann::json& received = member_of(fields, "received");
    for (const auto& [worker, count] : received.items())
        result.received[worker] = bounded_number(count);
    return result;
}

nlohmann::ordered_json to_json(const worker_report& report) {
    using object = nlohmann::ordered_json;
    object tasks = object::array();
    for (const worker_report::running_task& each : report.oldest_tasks) {
        tasks.push_back({{"id", each.id}, {"age_ms", each.age.count()}});
        if (!each.stderr_line.empty())
            tasks.back()["stderr"] = each.stderr_line;
    }
    object delays = object::array();
    for (const std::chrono::milliseconds each : report.retry_delays)
        delays.push_back(each.count());
    object result{
        {"id", report.id},
        {"host", report.host},
        {"pid", report.pid},
        {"version", report.version},
        {"slots", report.slots},
        {"busy", report.busy},
        {"not_ready", report.not_ready.empty() ? object() : object(report.not_ready)},
        {"waiting_for", report.waiting_for.empty() ? object() : object(report.waiting_for)},
        {"consumers", report.consumers},
        {"running", report.running},
        {"prefetched", report.prefetched},
        {"done", report.done},
        {"retried", report.retried},
        {"failed", report.failed},
        {"paused", report.is_paused},
        {"queue_unavailable", report.is_queue_unavailable},
        {"oldest_tasks", std::move(tasks)},
        {"retry_delays_ms", std::move(delays)},
        {"replies", report.replies},
        {"unanswered", report.unanswered},
        {"failed_queue", report.failed_queue},
        {"lease_queues", report.lease_queues}};
    if (report.cancel)
        result["cancel"] = progress_to_json(*report.cancel);
    return result;
}

std::optional<worker_report> parse_report(std::string_view answer) {
    const nlohmann::json all = parse_object(answer);
    const auto text = [&all](const char* name) { return bounded_text(member_of(all, name)); };
    const auto number = [&all](const char* name) { return bounded_number(member_of(all, name)); };
    worker_report result{.id = text("id"),
                         .host = text("host"),
                         .pid = number("pid"),
                         .version = text("version"),
                         .slots = number("slots"),
                         .busy = number("busy"),
                         .not_ready = text("not_ready"),
                         .consumers = number("consumers"),
                         .running = number("running"),
                         .prefetched = number("prefetched"),
                         .done = number("done"),
                         .retried = number("retried"),
                         .failed = number("failed"),
                         .is_paused = member_of(all, "paused") == true,
                         .is_queue_unavailable = member_of(all, "queue_unavailable") == true,
                         .failed_queue = text("failed_queue"),
                         .waiting_for = text("waiting_for"),
                         .replies = member_of(all, "replies") == true};
    if (result.id.empty())
        return std::nullopt;
    for (const auto& each : member_of(all, "unanswered").items())
        if (each.value().is_number() && result.unanswered.size() < worker_report::task_count_max)
            result.unanswered[reply_queue_key(each.key())] = bounded_number(each.value());
    for (const nlohmann::json& each : member_of(all, "oldest_tasks"))
        if (result.oldest_tasks.size() < worker_report::task_count_max)
            result.oldest_tasks.push_back(
                {bounded_text(member_of(each, "id")),
                 std::chrono::milliseconds(bounded_number(member_of(each, "age_ms"))),
                 bounded_text(member_of(each, "stderr"))});
    for (const nlohmann::json& each : member_of(all, "retry_delays_ms"))
        if (result.retry_delays.size() < reported_delay_count_max && bounded_number(each) > 0)
            result.retry_delays.emplace_back(bounded_number(each));
    if (all.contains("cancel"))
        result.cancel = parse_cancel_progress(all["cancel"]);
    for (const nlohmann::json& each : member_of(all, "lease_queues"))
        result.lease_queues.push_back(bounded_text(each));
    return result;
}

} // namespace taskwire::tools
