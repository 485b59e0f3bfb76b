#include <worker/task_copy.hpp>

#include <fmt/chrono.h>

#include <algorithm>
#include <charconv>
#include <limits>

namespace taskwire::tools::worker {

namespace {

constexpr std::size_t history_count_max = 10;
constexpr std::size_t history_error_size_max = 200; // of a line

void add_origin(table& headers, const task_origin& origin) {
    append_if_absent(headers, "task-exchange", origin.exchange);
    append_if_absent(headers, "task-routing-key", origin.routing_key);
}

std::int64_t to_signed(std::uint64_t count) {
    constexpr auto count_max = std::numeric_limits<std::int64_t>::max();
    return static_cast<std::int64_t>(std::min<std::uint64_t>(count, count_max));
}

/// The first `size_max` bytes, but no part of a character.
std::string_view shortened(std::string_view utf8, std::size_t size_max) {
    if (utf8.size() <= size_max)
        return utf8;
    std::size_t size = size_max;
    while (size > 0 && (static_cast<unsigned char>(utf8[size]) & 0xC0U) == 0x80U)
        --size;
    return utf8.substr(0, size);
}

/// What is left of a message's time to live. The time that it has spent in queues is not known. At
/// least 1 ms: at 0 the broker drops it unless a consumer waits.
std::chrono::milliseconds shorten(std::string_view expiration, std::chrono::milliseconds by) {
    std::int64_t ms = 0;
    std::from_chars(expiration.data(), expiration.data() + expiration.size(), ms);
    return std::chrono::milliseconds{std::max<std::int64_t>(ms - by.count(), 1)};
}

} // namespace

task_copy::task_copy(const spec::basic::properties& original, const failure_note& note,
                     std::string_view id, std::string_view login)
    : copy_(original, id, login),
      is_for_failed_queue_(!note.retry_in),
      has_generated_id_(!message_id_of(original)) {
    copy_.expire_after(note.retry_in);
    table& headers = copy_.headers();
    for (const std::string_view replaced :
         {"task-attempt", "task-error", "task-exit", "task-host", "task-queue", "task-stderr",
          "task-failed-at", "task-crashes", "task-redelivered"}) {
        headers.erase(replaced);
    }
    headers.append("task-attempt", to_signed(note.attempt));
    headers.append("task-error", note.error);
    if (note.exit_status)
        headers.append("task-exit", std::int32_t{*note.exit_status});
    headers.append("task-host", note.host);
    headers.append("task-queue", note.queue);
    headers.append("task-failed-at", timestamp{note.failed_at_s});
    append_if_absent(headers, "task-first-failed-at", timestamp{note.failed_at_s});
    add_origin(headers, note.origin);
    add_history(note);
    if (note.retry_in && note.lost_runs > 0)
        headers.append("task-crashes", to_signed(note.lost_runs));
    if (note.retry_in && note.is_again)
        headers.append("task-redelivered", true);
    if (!note.retry_in && !note.stderr_tail.empty())
        headers.append("task-stderr", note.stderr_tail);
}

void task_copy::add_history(const failure_note& note) {
    table& headers = copy_.headers();
    const auto found = headers.find("task-history");
    std::string lines(found ? found->as_string().value_or("") : "");
    lines += fmt::format("{:%FT%TZ} {} attempt {}: {}\n",
                         fmt::gmtime(static_cast<std::time_t>(note.failed_at_s)), note.host,
                         note.attempt, shortened(note.error, history_error_size_max));
    auto count = static_cast<std::size_t>(std::count(lines.begin(), lines.end(), '\n'));
    std::size_t first_kept = 0;
    for (; count > history_count_max; --count)
        first_kept = lines.find('\n', first_kept) + 1;
    lines.erase(0, first_kept);
    headers.erase("task-history").append("task-history", lines);
}

task_copy::task_copy(const spec::basic::properties& original, const requeue_note& note,
                     std::string_view id, std::string_view login)
    : copy_(original, id, login), has_generated_id_(!message_id_of(original)) {
    if (original.expiration) {
        copy_.expire_after(
            shorten(*original.expiration, note.ran_for.value_or(std::chrono::milliseconds{0})));
    }
    table& headers = copy_.headers();
    if (note.lost_runs > 0)
        headers.erase("task-crashes").append("task-crashes", to_signed(note.lost_runs));
    if (note.ran_for)
        headers.erase("task-redelivered").append("task-redelivered", true);
    add_origin(headers, note.origin);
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
        headers.erase("task-stderr").erase("task-history");
        return true;
    case 1:
        headers.erase("task-host").erase("task-failed-at").erase("task-first-failed-at");
        headers.erase("task-exchange").erase("task-routing-key");
        headers.erase(due_in_header).erase(due_at_header);
        return true;
    case 2:
        headers.erase("task-error");
        return true;
    case 3:
        headers.erase("task-exit").erase("task-queue");
        return true;
    case 4:
        if (is_for_failed_queue_)
            headers.erase("task-attempt");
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
    copy_.headers().erase("task-lease").erase("task-lease-turn");
    copy_.headers().append("task-lease", queue);
    copy_.headers().append("task-lease-turn", to_signed(turn));
}

} // namespace taskwire::tools::worker
