#include <admin/move_target.hpp>

#include <admin/queue_kind.hpp>
#include <broker/queue_stats.hpp>
#include <browse/queue_pass.hpp>
#include <status/status_text.hpp>

#include <fmt/format.h>

#include <algorithm>
#include <limits>
#include <utility>

namespace taskwire::tools::admin {

namespace {

constexpr std::uint32_t group_size_max = 100;
constexpr std::uint32_t small_group_size = 10;
constexpr std::uint32_t short_length_max = 1'000;
/// A count can lag behind a confirm, and a worker that has just started is not visible at once.
constexpr std::chrono::milliseconds length_pause{100};
constexpr int length_read_count_max = 10;

connect_options with_alarm_reports(connect_options to, reporter& log) {
    to.on_blocked = [&log](bool is_blocked, std::string_view reason) {
        log.warning(describe_blocked(is_blocked, reason));
    };
    return to;
}

} // namespace

move_target::move_target(session& run, connect_options to, std::string queue)
    : session_(run),
      queue_(std::move(queue)),
      context_(make_advice_context(run.log().tool(), to, queue_)),
      by_(run.executor(), to),
      outlet_(run.executor(), with_alarm_reports(std::move(to), run.log())) {}

asio::awaitable<void> move_target::open(std::optional<queue_type> new_type) {
    co_await by_.ready();
    try {
        co_await read_length();
        co_await look_for_workers();
        co_return;
    } catch (const error& fault) {
        // A user may be allowed to publish to a queue without being allowed to count its tasks.
        is_checkable_ = fault.code() != reply_code::access_refused;
        if (is_checkable_ && (!new_type || fault.code() != reply_code::not_found || is_away(fault)))
            throw;
    }
    if (!is_checkable_) {
        session_.log().warning(fmt::format(
            "cannot check that '{}' keeps all tasks: no permission to count them", queue_));
    } else if (new_type) {
        const planned_queue plan = plan_work_queue(queue_, *new_type, failed_queue_of(queue_));
        co_await create_failed_queue(by_, failed_queue_of(queue_));
        co_await declare(by_, plan);
    }
}

/// Limits are round numbers, so a group ends at each of those, and a single task tries to pass it.
asio::awaitable<std::uint32_t> move_target::start_group() {
    if (!is_checkable_)
        co_return std::numeric_limits<std::uint32_t>::max();
    length_ = co_await read_length();
    if (length_ == 0) // it can drop only tasks that the source still has
        co_return group_size_max;
    const std::uint32_t step = length_ < short_length_max ? small_group_size : group_size_max;
    co_return length_ % step == 0 ? 1 : step - (length_ % step);
}

asio::awaitable<std::optional<advice>> move_target::check_group(std::uint32_t confirmed_count) {
    if (!is_checkable_ || confirmed_count == 0)
        co_return std::nullopt;
    const std::uint32_t expected = length_ + confirmed_count;
    std::uint32_t length = 0;
    wake_up pause(session_.executor());
    for (int left = length_read_count_max; left > 0; --left) {
        length = co_await read_length();
        if (length >= expected)
            co_return std::nullopt;
        co_await look_for_workers();
        if (has_readers_)
            break;
        co_await pause.wait_for(length_pause);
    }
    is_checkable_ = false;
    const bool is_suspect = co_await may_discard();
    if (is_suspect && has_readers_)
        session_.log().warning(fmt::format("cannot check that '{}' keeps all tasks, because it has "
                                           "consumers; a length limit would drop tasks unnoticed",
                                           queue_));
    if (!is_suspect || has_readers_)
        co_return std::nullopt;
    const std::uint32_t lost = std::min(expected - length, length_);
    co_return advice{
        fmt::format("'{}' discards tasks: it has {} instead of {}, and no consumer; {}", queue_,
                    length, expected,
                    lost == 0 ? "no task is lost"
                              : fmt::format("up to {} of its oldest are lost", lost)),
        fmt::format("remove its length limit or TTL, or set its overflow to reject-publish; the "
                    "source queue keeps the last {}, which may now be in both queues",
                    status::count_of(confirmed_count, "task")),
        exit_code::temporary};
}

asio::awaitable<std::uint32_t> move_target::read_length() {
    const queue_counts counts = co_await read_queue_counts(by_, queue_);
    has_readers_ = has_readers_ || counts.consumers > 0;
    co_return counts.ready;
}

/// Workers that poll are no consumers, but they have a queue for the roll call.
asio::awaitable<void> move_target::look_for_workers() {
    const std::string address = roll_call_queue_of(queue_);
    if (has_readers_ || address.size() > short_string_size_max)
        co_return;
    try {
        co_await read_queue_counts(by_, address);
        has_readers_ = true;
    } catch (const error& fault) {
        if (!is_channel_error(fault))
            throw;
    }
}

/// False if a shortfall has a better explanation: a stream's count lags by seconds, and a queue
/// that taskwire has declared rejects tasks when it is full, so its readers have taken them.
asio::awaitable<bool> move_target::may_discard() {
    try {
        const client on = co_await browse::open_client(session_.executor(), by_.broker());
        const queue_kind kind = co_await read_queue_kind(on, queue_);
        co_await browse::close_client(on);
        if (kind == queue_kind::stream || !has_readers_)
            co_return kind != queue_kind::stream;
        const planned_queue plan = plan_work_queue(
            queue_, kind == queue_kind::classic ? queue_type::classic : queue_type::quorum,
            failed_queue_of(queue_));
        const std::string difference = co_await declare(by_, plan);
        co_return !difference.empty();
    } catch (const error&) { // for example a missing permission
        co_return true;
    }
}

} // namespace taskwire::tools::admin
