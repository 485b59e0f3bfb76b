#include <taskwire/detail/task_format/task_copy.hpp>

#include <taskwire/detail/task_format/headers.hpp>
#include <taskwire/detail/task_format/message_id.hpp>
#include <taskwire/detail/task_format/truncate.hpp>

#include <algorithm>
#include <array>
#include <charconv>
#include <cstdio>
#include <limits>

namespace taskwire::detail::task_format {

namespace {

constexpr std::size_t history_count_max = 10;
constexpr std::size_t history_error_size_max = 200; // of a line

void add_origin(table& headers, const task_origin& origin) {
    append_if_absent(headers, exchange_header, origin.exchange);
    append_if_absent(headers, routing_key_header, origin.routing_key);
}

std::int64_t to_signed(std::uint64_t count) {
    constexpr auto count_max = std::numeric_limits<std::int64_t>::max();
    return static_cast<std::int64_t>(std::min<std::uint64_t>(count, count_max));
}

/// A message's remaining time to live, ignoring the unknown time that it spent in queues. The
/// result is at least 1 ms: at 0 the broker drops the message unless a consumer is waiting.
std::chrono::milliseconds shorten(std::string_view expiration, std::chrono::milliseconds elapsed) {
    std::int64_t ms = 0;
    std::from_chars(expiration.data(), expiration.data() + expiration.size(), ms);
    return std::chrono::milliseconds{std::max<std::int64_t>(ms - elapsed.count(), 1)};
}

/// As in 2027-03-28T01:00:00Z. *Units*: seconds since 1970.
std::string utc_text(std::uint64_t time_s) {
    using namespace std::chrono;
    const sys_seconds instant{seconds{to_signed(time_s)}};
    const year_month_day date{floor<days>(instant)};
    const hh_mm_ss time_of_day{instant - floor<days>(instant)};
    std::array<char, 80> text{};
    (void)std::snprintf(text.data(), text.size(), "%04d-%02u-%02uT%02d:%02d:%02dZ",
                        int{date.year()}, unsigned{date.month()}, unsigned{date.day()},
                        static_cast<int>(time_of_day.hours().count()),
                        static_cast<int>(time_of_day.minutes().count()),
                        static_cast<int>(time_of_day.seconds().count()));
    return text.data();
}

} // namespace

task_origin origin_of(const delivery& task) {
    if (auto noted = noted_origin_of(task); noted && task.exchange().empty())
        return *std::move(noted);
    return {std::string(task.exchange()), std::string(task.routing_key())};
}

std::optional<task_origin> noted_origin_of(const delivery& task) {
    const table_view headers = task.headers();
    const auto exchange = headers.find(exchange_header);
    const auto routing_key = headers.find(routing_key_header);
    if (!exchange || !routing_key)
        return std::nullopt;
    return task_origin{std::string(exchange->as_string().value_or("")),
                       std::string(routing_key->as_string().value_or(""))};
}

std::uint64_t count_in(table_view headers, std::string_view name) {
    const auto found = headers.find(name);
    const auto count = found ? found->as_integer() : std::nullopt;
    constexpr std::int64_t count_max = std::numeric_limits<std::int32_t>::max();
    return static_cast<std::uint64_t>(std::clamp<std::int64_t>(count.value_or(0), 0, count_max));
}

std::uint64_t attempt_of(const spec::basic::properties& properties) {
    return count_in(properties.headers.value_or(table_view{}), attempt_header) + 1;
}

task_copy::task_copy(const spec::basic::properties& original, const failure_note& note,
                     std::string_view id, std::string_view login)
    : copy_(original, id, login),
      is_for_failed_queue_(!note.retry_in),
      has_generated_id_(!message_id_of(original)) {
    copy_.expire_after(note.retry_in);
    table& headers = copy_.headers();
    for (const std::string_view replaced :
         {attempt_header, error_header, exit_header, host_header, queue_header, stderr_header,
          failed_at_header, crashes_header, redelivered_header, replied_header}) {
        headers.erase(replaced);
    }
    headers.append(attempt_header, to_signed(note.attempt));
    headers.append(error_header, note.error);
    if (note.exit_status)
        headers.append(exit_header, std::int32_t{*note.exit_status});
    headers.append(host_header, note.host);
    headers.append(queue_header, note.queue);
    headers.append(failed_at_header, timestamp{note.failed_at_s});
    append_if_absent(headers, first_failed_at_header, timestamp{note.failed_at_s});
    add_origin(headers, note.origin);
    add_history(note);
    if (note.retry_in && note.crashes > 0)
        headers.append(crashes_header, to_signed(note.crashes));
    if (note.retry_in && note.is_redelivered)
        headers.append(redelivered_header, true);
    if (!note.retry_in && !note.stderr_tail.empty())
        headers.append(stderr_header, note.stderr_tail);
    if (!note.retry_in && note.is_replied)
        headers.append(replied_header, true);
}

void task_copy::add_history(const failure_note& note) {
    table& headers = copy_.headers();
    const auto found = headers.find(history_header);
    std::string lines(found ? found->as_string().value_or("") : "");
    lines += utc_text(note.failed_at_s) + " " + note.host + " attempt " +
             std::to_string(note.attempt) + ": ";
    lines.append(cut_at_character(note.error, history_error_size_max)).append("\n");
    auto count = static_cast<std::size_t>(std::count(lines.begin(), lines.end(), '\n'));
    std::size_t first_kept = 0;
    for (; count > history_count_max; --count)
        first_kept = lines.find('\n', first_kept) + 1;
    lines.erase(0, first_kept);
    headers.erase(history_header).append(history_header, lines);
}

task_copy::task_copy(const spec::basic::properties& original, const requeue_note& note,
                     std::string_view id, std::string_view login)
    : copy_(original, id, login), has_generated_id_(!message_id_of(original)) {
    if (original.expiration) {
        copy_.expire_after(
            shorten(*original.expiration, note.ran_for.value_or(std::chrono::milliseconds{0})));
    }
    table& headers = copy_.headers();
    if (note.crashes > 0)
        headers.erase(crashes_header).append(crashes_header, to_signed(note.crashes));
    if (note.ran_for)
        headers.erase(redelivered_header).append(redelivered_header, true);
    add_origin(headers, note.origin);
}

void task_copy::delay_until(std::int64_t not_before_ms) {
    copy_.headers().erase(not_before_header).append(not_before_header, not_before_ms);
}

void task_copy::note_delay(const std::optional<delay_note>& note) {
    if (note)
        copy_.headers().append(due_in_header, std::int64_t{note->due_in.count()});
    if (note && note->due_at)
        copy_.headers().append(due_at_header, std::int64_t{note->due_at->count()});
}

bool task_copy::shrink() {
    table& headers = copy_.headers();
    switch (shrink_count_++) {
    case 0:
        headers.erase(stderr_header).erase(history_header);
        return true;
    case 1:
        headers.erase(host_header).erase(failed_at_header).erase(first_failed_at_header);
        headers.erase(exchange_header).erase(routing_key_header);
        headers.erase(due_in_header).erase(due_at_header);
        return true;
    case 2:
        headers.erase(error_header);
        return true;
    case 3:
        headers.erase(exit_header).erase(queue_header).erase(replied_header);
        return true;
    case 4:
        if (is_for_failed_queue_)
            headers.erase(attempt_header);
        remove_generated_id();
        return true;
    default:
        return false;
    }
}

void task_copy::remove_generated_id() {
    if (!has_generated_id_)
        return;
    spec::basic::properties without_id = copy_.properties();
    without_id.message_id.reset();
    copy_ = message_copy(without_id, {}, without_id.user_id.value_or(""));
}

void task_copy::put_on_lease(std::string_view queue, std::uint64_t turn) {
    copy_.expire_after(std::nullopt);
    copy_.headers().erase(lease_header).erase(lease_turn_header);
    copy_.headers().append(lease_header, queue);
    copy_.headers().append(lease_turn_header, to_signed(turn));
}

} // namespace taskwire::detail::task_format
