#include <taskwire/detail/task_format/task_delay.hpp>

#include <algorithm>
#include <charconv>

#include <taskwire/detail/task_format/headers.hpp>

namespace taskwire::detail::task_format {
namespace {

/// Later than any real start time, yet small enough that arithmetic on it cannot overflow.
constexpr std::int64_t header_ms_max = std::int64_t{1} << 43U;

} // namespace

std::optional<std::chrono::milliseconds> time_in(const delivery& task, std::string_view name) {
    const auto header = task.headers().find(name);
    const auto ms = header ? header->as_integer() : std::nullopt;
    if (!ms)
        return std::nullopt;
    return std::chrono::milliseconds{std::clamp<std::int64_t>(*ms, 0, header_ms_max)};
}

std::chrono::milliseconds parse_milliseconds(std::string_view digits) {
    std::int64_t ms = 0;
    std::from_chars(digits.data(), digits.data() + digits.size(), ms);
    return std::clamp<std::chrono::milliseconds>(std::chrono::milliseconds{ms}, {}, ttl_max);
}

std::chrono::milliseconds time_of_retry_queue(std::string_view name) {
    return parse_milliseconds(name.substr(name.rfind('.') + 1));
}

/// Source: RabbitMQ 3.10, rabbit_dead_letter.erl, make_msg/5.
std::optional<retry_queue_exit> retry_queue_exit_of(const delivery& task) {
    const table_view last = last_death(task.headers()).value_or(table_view{});
    const auto queue = last.find("queue");
    const auto time = last.find("time");
    const auto timestamp = time ? time->as_timestamp() : std::nullopt;
    if (!queue || !timestamp || timestamp->seconds > header_ms_max / 1000)
        return std::nullopt;
    return retry_queue_exit{time_of_retry_queue(queue->as_string().value_or("")),
                            std::chrono::seconds(timestamp->seconds)};
}

std::optional<table_view> last_death(table_view headers) {
    const auto found = headers.find(broker_headers::death);
    const auto deaths = found ? found->as_array() : std::nullopt;
    return deaths && !deaths->empty() ? (*deaths->begin()).as_table() : std::nullopt;
}

delay_left delay_of(const delivery& task, std::chrono::system_clock::time_point now) {
    const auto not_before = time_in(task, not_before_header);
    if (!not_before)
        return {};
    std::optional<delay_note> note;
    if (const auto due_in = time_in(task, due_in_header))
        note = delay_note{*due_in, time_in(task, due_at_header)};
    const auto since_1970 = std::chrono::floor<std::chrono::milliseconds>(now.time_since_epoch());
    return remaining_delay(*not_before - since_1970, note, retry_queue_exit_of(task));
}

/// A dead-lettering is part of the task's wait, and not a failure, in two cases: the task has
/// expired, or a full retry queue has dropped it. An expiry can only come from a retry queue,
/// because a delayed task has no TTL in a work queue.
bool has_failed_elsewhere(const delivery& task, std::string_view queue) {
    const table_view headers = task.headers();
    const auto death = last_death(headers).value_or(table_view{});
    const auto source = death.get<std::string_view>("queue").value_or("");
    const bool has_waited =
        death.get<std::string_view>("reason").value_or("expired") == "expired" ||
        source.starts_with(std::string{queue} + ".retry.");
    return !has_waited || headers.get<std::string_view>(queue_header).value_or(queue) != queue;
}

} // namespace taskwire::detail::task_format
