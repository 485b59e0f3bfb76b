#include <worker/task.hpp>

#include <broker/queue_plan.hpp>
#include <broker/table_json.hpp>
#include <scheduler/delay.hpp>

#include <algorithm>
#include <charconv>
#include <functional>
#include <limits>
#include <string_view>
#include <utility>

namespace taskwire::tools::worker {

namespace {

template <typename Text>
std::optional<std::string> owned_text(const std::optional<Text>& text) {
    return text ? std::optional<std::string>(std::string(*text)) : std::nullopt;
}

std::uint64_t count_in(table_view headers, std::string_view name) {
    const auto found = headers.find(name);
    const auto count = found ? found->as_integer() : std::nullopt;
    constexpr std::int64_t count_max = std::numeric_limits<std::int32_t>::max();
    return static_cast<std::uint64_t>(std::clamp<std::int64_t>(count.value_or(0), 0, count_max));
}

std::optional<field_value> header_of(const delivery& task, std::string_view name) {
    return task.headers().find(name);
}

bool has_task_header(const delivery& task) {
    const table_view headers = task.headers();
    for (const auto& [name, value] : headers)
        if (name.starts_with("task-"))
            return true;
    return false;
}

/// Returns nothing if the task's queue does not count. If the broker has not delivered the task
/// before, the counts are another queue's: whoever moved the message has copied them.
///
/// RabbitMQ 4.3 counts a return without a failure apart. One of these costs nothing: the delivery
/// may never have arrived. More do, or a task could be returned for ever.
std::optional<std::uint64_t> count_lost_runs(const delivery& task) {
    if (!task.redelivered())
        return 0;
    const std::uint64_t returned = task.acquired_count();
    if (returned > 0)
        return std::max(task.delivery_count(), returned - 1);
    return header_of(task, "x-delivery-count") ? std::optional(task.delivery_count())
                                               : std::nullopt;
}

/// Beyond any time of a task, and far from the end of a clock: wild numbers must not overflow.
constexpr std::int64_t header_ms_max = std::int64_t{1} << 43U;

std::optional<std::chrono::milliseconds> time_in(const delivery& task, std::string_view name) {
    const auto header = header_of(task, name);
    const auto ms = header ? header->as_integer() : std::nullopt;
    if (!ms)
        return std::nullopt;
    return std::chrono::milliseconds{std::clamp<std::int64_t>(*ms, 0, header_ms_max)};
}

/// The last death comes first, and the name of a rung ends with its time.
/// Source: RabbitMQ 3.10, rabbit_dead_letter.erl, make_msg/5.
std::optional<rung_exit> rung_exit_of(const delivery& task) {
    const auto header = header_of(task, "x-death");
    const auto deaths = header ? header->as_array() : std::nullopt;
    if (!deaths || deaths->begin() == deaths->end())
        return std::nullopt;
    const table_view last = (*deaths->begin()).as_table().value_or(table_view{});
    const auto queue = last.find("queue");
    const auto time = last.find("time");
    const auto at = time ? time->as_timestamp() : std::nullopt;
    if (!queue || !at || at->seconds > header_ms_max / 1000)
        return std::nullopt;
    const std::string_view name = queue->as_string().value_or("");
    const std::string_view digits = name.substr(name.rfind('.') + 1);
    std::uint32_t ms = 0;
    std::from_chars(digits.data(), digits.data() + digits.size(), ms);
    return rung_exit{std::chrono::milliseconds{ms}, std::chrono::seconds(at->seconds)};
}

} // namespace

std::uint64_t attempt_of(const spec::basic::properties& properties) {
    return count_in(properties.headers.value_or(table_view{}), "task-attempt") + 1;
}

scheduling::lost_run_marks lost_run_marks_of(const delivery& task) {
    const table_view headers = task.headers();
    scheduling::lost_run_marks told{.is_redelivered = task.redelivered(),
                              .noted = count_in(headers, "task-crashes"),
                              .counted = count_lost_runs(task)};
    if (!lease_of(task).empty())
        ++told.noted;
    return told;
}

bool is_redelivered(const delivery& task) {
    const auto flag = header_of(task, "task-redelivered");
    return task.redelivered() || (flag && flag->as_bool().value_or(false));
}

std::string_view lease_of(const delivery& task) {
    const auto name = header_of(task, "task-lease");
    return name ? name->as_string().value_or("") : "";
}

std::uint64_t lease_turn_of(const delivery& task) {
    return count_in(task.headers(), "task-lease-turn");
}

task_origin origin_of(const delivery& task) {
    const auto exchange = header_of(task, "task-exchange");
    const auto key = header_of(task, "task-routing-key");
    if (task.exchange().empty() && exchange && key) {
        return {std::string(exchange->as_string().value_or("")),
                std::string(key->as_string().value_or(""))};
    }
    return {std::string(task.exchange()), std::string(task.routing_key())};
}

scheduling::task_identity identify(const delivery& task) {
    const auto properties = task.properties();
    return {std::string(message_id_of(properties).value_or("")), properties.timestamp,
            task.body().size(), std::hash<std::string_view>{}(task.body()), attempt_of(properties)};
}

delay_left delay_of(const delivery& task, std::chrono::system_clock::time_point now) {
    const auto not_before = time_in(task, not_before_header);
    if (!not_before)
        return {};
    std::optional<delay_note> note;
    if (const auto due_in = time_in(task, due_in_header))
        note = delay_note{*due_in, time_in(task, due_at_header)};
    const auto since_1970 = std::chrono::floor<std::chrono::milliseconds>(now.time_since_epoch());
    return reckon_delay(*not_before - since_1970, note, rung_exit_of(task));
}

bool is_plain(const delivery& task) {
    return !task.redelivered() && !has_task_header(task);
}

scheduling::task_facts facts_of(const delivery& task, const std::string& id, const std::string& queue,
                          bool must_be_known) {
    scheduling::task_facts result;
    if (!must_be_known && is_plain(task))
        return result;
    result.id = message_id_of(task.properties()).value_or(id);
    result.told = lost_run_marks_of(task);
    result.is_again = is_redelivered(task);
    result.delay = delay_of(task, std::chrono::system_clock::now());
    if (must_be_known)
        result.identity = identify(task);
    if (const std::string_view lease = lease_of(task); is_lease_of(queue, lease))
        result.lease = lease; // anybody may write such a header
    return result;
}

task_info describe_task(const delivery& from, const task_place& where, const std::string& id) {
    const auto properties = from.properties();
    task_info task;
    task.id = message_id_of(properties).value_or(id);
    task.attempt = attempt_of(properties);
    task.max_attempts = where.max_attempts;
    task.redelivered = is_redelivered(from);
    if (const auto error = header_of(from, "task-error"))
        task.previous_error = owned_text(error->as_string());
    task.queue = where.queue;
    task_origin origin = origin_of(from);
    task.exchange = std::move(origin.exchange);
    task.routing_key = std::move(origin.routing_key);
    task.body_size = from.body().size();
    task.slot = where.slot;
    task.timeout = where.timeout;
    task.type = owned_text(properties.type);
    task.content_type = owned_text(properties.content_type);
    task.content_encoding = owned_text(properties.content_encoding);
    task.correlation_id = owned_text(properties.correlation_id);
    task.reply_to = owned_text(properties.reply_to);
    task.expiration = owned_text(properties.expiration);
    task.user_id = owned_text(properties.user_id);
    task.app_id = owned_text(properties.app_id);
    task.priority = properties.priority;
    task.delivery_mode = properties.delivery_mode;
    task.timestamp_s = properties.timestamp;
    for (const auto& [name, value] : properties.headers.value_or(table_view{}))
        if (name != sequence_header)
            task.headers.emplace_back(std::string(name), to_json(value));
    return task;
}

} // namespace taskwire::tools::worker
