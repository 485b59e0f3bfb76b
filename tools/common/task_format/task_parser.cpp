#include <common/task_format/task_parser.hpp>

#include <common/task_format/format.hpp>

#include <algorithm>
#include <charconv>
#include <format>
#include <utility>

namespace taskwire::tools {

namespace {

std::string text_in(table_view fields, std::string_view name) {
    const auto found = fields.find(name);
    return std::string(found ? found->as_string().value_or("") : "");
}

std::optional<std::int64_t> integer_in(table_view fields, std::string_view name) {
    const auto found = fields.find(name);
    return found ? found->as_integer() : std::nullopt;
}

std::uint64_t timestamp_in(table_view fields, std::string_view name) {
    const auto found = fields.find(name);
    const auto time = found ? found->as_timestamp() : std::nullopt;
    return time && time->seconds <= date_max_s ? time->seconds : 0;
}

array_view array_in(table_view fields, std::string_view name) {
    const auto found = fields.find(name);
    return (found ? found->as_array() : std::nullopt).value_or(array_view(""));
}

std::optional<field_value> header_of(const delivery& task, std::string_view name) {
    return task.headers().find(name);
}

bool has_flag(const delivery& task, std::string_view name) {
    const auto flag = header_of(task, name);
    return flag && flag->as_bool().value_or(false);
}

/// Returns the crashes that the task's queue has counted, or nothing if the queue does not count
/// deliveries. On a first delivery, any counts come from another queue and were copied by whoever
/// moved the message, so they are ignored.
///
/// RabbitMQ 4.3 keeps a separate count that includes requeues without a failure. The first such
/// requeue is not a crash, because the delivery may never have arrived. Later requeues count as
/// crashes, because otherwise a task could be requeued for ever. Failed deliveries beyond that
/// count were in a dead letter's source queue.
std::optional<std::uint64_t> count_crashes(const delivery& task) {
    if (!task.redelivered())
        return 0;
    const std::uint64_t returned = task.acquired_count();
    if (returned > 0)
        return std::max(std::min(task.delivery_count(), returned), returned - 1);
    return header_of(task, broker_headers::delivery_count) ? std::optional(task.delivery_count())
                                                           : std::nullopt;
}

/// True if the delivery count seems to come from the queue that has dead-lettered the task. Such a
/// task arrives with two equal counts, or before RabbitMQ 4.3 with one, but so does a task that has
/// crashed here. A copy never qualifies, so the first copy ends any such mistake.
/// Source: RabbitMQ 4.0.5 and 4.3.5, rabbit_fifo_client.erl, add_delivery_count_header/2.
bool has_count_of_source(const delivery& task) {
    const auto is_failure = [](const death_record& each) {
        return each.reason == "rejected" || each.reason == "delivery_limit";
    };
    const std::uint64_t count = dead_letter_count_of(task);
    const std::uint64_t returned = task.acquired_count();
    return count > 0 && (returned == 0 || returned == count) &&
           !header_of(task, routing_key_header) && std::ranges::any_of(deaths_of(task), is_failure);
}

} // namespace

bool has_task_header(const delivery& task) {
    const table_view headers = task.headers();
    for (const auto& [name, value] : headers)
        if (name.starts_with(task_header_prefix))
            return true;
    return false;
}

crash_marks crash_marks_of(const delivery& task) {
    const table_view headers = task.headers();
    crash_marks marks{.is_redelivered = task.redelivered(),
                      .noted = count_in(headers, crashes_header),
                      .counted = count_crashes(task)};
    if (has_count_of_source(task))
        marks = {.noted = marks.noted, .needs_copy = task.delivery_count() > rejection_count};
    if (!lease_of(task).empty())
        ++marks.noted;
    return marks;
}

bool is_redelivered(const delivery& task) {
    return task.redelivered() || has_flag(task, redelivered_header);
}

bool is_line(const delivery& task) {
    return has_flag(task, line_header);
}

bool was_replied(const delivery& task) {
    return has_flag(task, replied_header);
}

std::string_view lease_of(const delivery& task) {
    const auto name = header_of(task, lease_header);
    return name ? name->as_string().value_or("") : "";
}

std::uint64_t lease_turn_of(const delivery& task) {
    return count_in(task.headers(), lease_turn_header);
}

bool has_waited(const delivery& task) {
    const auto last_exit = retry_queue_exit_of(task);
    return last_exit && last_exit->time.count() > 0;
}

std::optional<std::chrono::milliseconds> end_of_wait(const delivery& task) {
    if (const auto noted = time_in(task, wait_end_header))
        return noted;
    const auto properties = task.properties();
    const std::uint64_t failed_s = timestamp_in(task.headers(), failed_at_header); // rounded down
    if (failed_s != 0 && properties.expiration)
        return std::chrono::seconds(failed_s + 1) + parse_milliseconds(*properties.expiration);
    const auto not_before = time_in(task, not_before_header);
    if (!not_before)
        return std::nullopt;
    if (const auto due_in = time_in(task, due_in_header))
        return *not_before - *due_in;
    const std::chrono::seconds sent(std::min(properties.timestamp.value_or(0), date_max_s));
    return std::min(*not_before, sent + time_of_retry_queue(task.routing_key()));
}

std::optional<std::chrono::milliseconds> ready_since(const delivery& task) {
    using std::chrono::milliseconds;
    const auto properties = task.properties();
    const std::uint64_t sent_s = std::min(properties.timestamp.value_or(0), date_max_s);
    const auto id_ms = time_of_uuid_v7(message_id_of(properties).value_or(""));
    const bool is_id_exact = id_ms && *id_ms / 1000 == sent_s;
    const table_view headers = task.headers();
    const std::uint64_t returned_s =
        std::max(timestamp_in(last_death(headers).value_or(table_view{}), "time"),
                 timestamp_in(headers, failed_at_header));
    const milliseconds result =
        std::max(milliseconds(std::max(is_id_exact ? *id_ms : sent_s * 1000, returned_s * 1000)),
                 time_in(task, not_before_header).value_or(milliseconds{0}));
    return result.count() > 0 ? std::optional(result) : std::nullopt;
}

std::optional<std::chrono::milliseconds> call_timeout_of(const delivery& task) {
    const auto timeout = time_in(task, call_timeout_header);
    return timeout && timeout->count() > 0 ? timeout : std::nullopt;
}

std::optional<std::string_view> previous_error_of(const delivery& task) {
    const auto error = header_of(task, error_header);
    return error ? error->as_string() : std::nullopt;
}

failure_record failure_of(const delivery& task) {
    const table_view headers = task.headers();
    failure_record result;
    if (const auto attempts = integer_in(headers, attempt_header))
        result.attempts = static_cast<std::uint64_t>(*attempts);
    if (const auto status = integer_in(headers, exit_header); status && std::in_range<int>(*status))
        result.exit_status = static_cast<int>(*status);
    result.error = text_in(headers, error_header);
    result.failed_at_s = timestamp_in(headers, failed_at_header);
    if (result.failed_at_s == 0)
        result.failed_at_s = timestamp_in(headers, first_failed_at_header);
    const auto death = result.error.empty() ? last_death(headers) : std::nullopt;
    if (death) {
        result.error = std::format("the broker gave it up in '{}': {}", text_in(*death, "queue"),
                                   text_in(*death, "reason"));
        result.failed_at_s = timestamp_in(*death, "time");
    }
    return result;
}

bool was_dead_lettered(const delivery& task) {
    return header_of(task, broker_headers::death).has_value();
}

std::uint64_t dead_letter_count_of(const delivery& task) {
    return task.redelivered() && was_dead_lettered(task) ? task.delivery_count() : 0;
}

std::vector<death_record> deaths_of(const delivery& task) {
    std::vector<death_record> deaths;
    for (const field_value entry : array_in(task.headers(), broker_headers::death)) {
        const table_view fields = entry.as_table().value_or(table_view{});
        death_record death{text_in(fields, "queue"), text_in(fields, "reason"), std::nullopt};
        if (const array_view keys = array_in(fields, "routing-keys"); !keys.empty()) {
            death.origin = {text_in(fields, "exchange"),
                            std::string((*keys.begin()).as_string().value_or(""))};
        }
        if (!death.queue.empty())
            deaths.push_back(std::move(death));
    }
    return deaths;
}

std::vector<std::string> noted_source_queues_of(const delivery& task) {
    std::vector<std::string> queues;
    for (const field_value entry : array_in(task.headers(), source_queues_header))
        if (const auto name = entry.as_string())
            queues.emplace_back(*name);
    return queues;
}

std::string source_queue_of(const delivery& task) {
    return text_in(task.headers(), queue_header);
}

std::string_view seen_by_of(table_view headers) {
    const auto found = headers.find(seen_by_header);
    return found ? found->as_string().value_or("") : "";
}

} // namespace taskwire::tools
