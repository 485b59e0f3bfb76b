#include <queues/browse/copies.hpp>

#include <common/task_format/format.hpp>
#include <common/task_format/task_parser.hpp>
#include <queues/browse/dead_letters.hpp>

#include <taskwire/wire.hpp>

#include <algorithm>
#include <chrono>
#include <utility>

namespace taskwire::tools::browse {

namespace {

/// Returns false if nothing is left to remove.
bool shrink(table& headers) {
    if (headers.find(broker_headers::death))
        drop_deaths(headers);
    else if (headers.find(seen_by_header))
        headers.erase(seen_by_header).erase(wait_end_header);
    else
        return false;
    return true;
}

std::chrono::milliseconds time_since_1970() {
    return std::chrono::floor<std::chrono::milliseconds>(
        std::chrono::system_clock::now().time_since_epoch());
}

/// Returns 0 if the task has none.
std::chrono::milliseconds time_to_live_of(const delivery& task) {
    return parse_milliseconds(task.properties().expiration.value_or(""));
}

} // namespace

/// Only keep_expiry() records when a copy expires. Any other copy has restarted its TTL at an
/// unknown time after its timestamp.
std::optional<std::chrono::milliseconds> expiry_of(const delivery& task) {
    constexpr std::chrono::seconds timestamp_resolution{1};
    const std::chrono::milliseconds time_to_live = time_to_live_of(task);
    if (time_to_live.count() == 0)
        return std::nullopt;
    if (const auto noted = time_in(task, wait_end_header))
        return noted;
    const auto start = ready_since(task);
    if (!start || noted_origin_of(task))
        return std::nullopt;
    return *start + timestamp_resolution + time_to_live;
}

void keep_expiry(message_copy& copy, const delivery& task) {
    std::chrono::milliseconds time_left = time_to_live_of(task);
    if (time_left.count() == 0)
        return;
    const std::chrono::milliseconds now = time_since_1970();
    if (const auto expiry = expiry_of(task); expiry && *expiry > now)
        time_left = std::min(time_left, *expiry - now);
    copy.expire_after(time_left);
    copy.headers().append(wait_end_header, std::int64_t{(now + time_left).count()});
}

/// A copy can lose the dead-letter headers, so the origin, the error and the time of the
/// failure are saved in the headers that a worker would set.
message_copy copy_to_keep(const delivery& task, std::string_view login) {
    message_copy copy(task.properties(), "", login);
    save_origin(copy.headers(), task);
    const failure_record last_failure = failure_of(task);
    if (!last_failure.error.empty())
        append_if_absent(copy.headers(), error_header, last_failure.error);
    if (last_failure.failed_at_s != 0)
        append_if_absent(copy.headers(), failed_at_header, timestamp{last_failure.failed_at_s});
    keep_expiry(copy, task);
    return copy;
}

message_copy copy_for_retry_queue(const delivery& task, std::string_view login) {
    using std::chrono::milliseconds;
    message_copy copy(task.properties(), "", login);
    for (const std::string_view name : {due_in_header, due_at_header})
        if (const auto value = task.headers().find(name))
            copy.headers().append(name, *value);
    if (const auto end = end_of_wait(task)) {
        copy.expire_after(
            std::clamp<milliseconds>(*end - time_since_1970(), milliseconds{1}, retry_delay_max));
        copy.headers().append(wait_end_header, std::int64_t{end->count()});
    }
    return copy;
}

/// A copy whose headers may exceed the frame size is sent while no other copy is in flight. If it
/// has to be sent again with fewer headers, no later copy has overtaken it.
asio::awaitable<void> publish_copy(control_channel& outlet, std::string_view queue,
                                   message_copy& copy, std::string_view body,
                                   std::function<void(const publish_outcome&)> on_outcome) {
    co_await outlet.ready();
    if (wire::measure(copy.properties()).size <= small_properties_size_max) {
        outlet.publish(queue, copy.properties(), body, std::move(on_outcome));
        co_return;
    }
    co_await outlet.drain();
    auto outcome = co_await outlet.publish(queue, copy, body);
    while (outcome.code() == errc::header_exceeds_frame_max && shrink(copy.headers())) {
        auto next_outcome = co_await outlet.publish(queue, copy, body);
        outcome = std::move(next_outcome);
    }
    on_outcome(outcome);
}

} // namespace taskwire::tools::browse
