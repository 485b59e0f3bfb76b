#include <queues/admin/move_target.hpp>

#include <queues/admin/work_queue_pass.hpp>
#include <queues/broker/pause_marker.hpp>
#include <queues/broker/queue_stats.hpp>
#include <queues/stats/roll_call_locator.hpp>
#include <queues/stats/status_text.hpp>

#include <algorithm>
#include <format>
#include <limits>
#include <utility>

namespace taskwire::tools::admin {

namespace {

constexpr std::uint32_t group_size_max = 100;
constexpr std::uint32_t unlimited_group = std::numeric_limits<std::uint32_t>::max();
constexpr std::uint64_t slow_single_count = 500;
constexpr std::chrono::milliseconds room_pause{20};
/// The total time that a move may wait for room in the target. It is short because the move holds
/// tasks while it waits, and the source's workers cannot get those tasks.
constexpr std::chrono::seconds room_wait_max{3};
/// The pause before check_group() reads a queue's length again after finding it too short. The
/// length can lag behind a confirm, and a worker that has just started is not visible at once.
constexpr std::chrono::milliseconds length_pause{100};
constexpr int length_read_count_max = 10;

} // namespace

move_target::move_target(session& session, connection_pool& pool, std::string queue,
                         bool is_unchecked, purpose requests)
    : session_(session),
      queue_(std::move(queue)),
      context_(make_advice_context(session.log().tool(), pool.broker(), queue_)),
      control_(pool, requests),
      is_unchecked_(is_unchecked) {}

asio::awaitable<void> move_target::open(std::optional<queue_type> new_type, management::api* api,
                                        std::string source) {
    if (!control_.pool().main())
        co_await control_.pool().open_main();
    co_await control_.ready();
    bool is_absent = false;
    try {
        co_await read_length();
    } catch (const error& fault) {
        // A user may be allowed to publish to a queue without being allowed to count its tasks.
        may_count_ = fault.code() != reply_code::access_refused;
        is_absent = is_missing(fault);
        if (may_count_ && !(is_absent && new_type))
            throw;
    }
    if (is_absent && new_type) {
        const planned_queue plan = plan_work_queue(queue_, *new_type, failed_queue_of(queue_));
        co_await create_failed_queue(control_, failed_queue_of(queue_));
        co_await declare(control_, plan);
    }
    bool are_limits_known = false;
    if (api != nullptr && !is_unchecked_)
        are_limits_known = co_await read_limits(*api, source);
    if (is_unchecked_)
        co_return;
    if (!are_limits_known)
        co_await inspect(control_.pool().main());
    co_await check_for_workers();
}

void move_target::close() {
    control_.release();
    if (&control_.pool() != &session_.pool())
        control_.pool().close();
}

asio::awaitable<bool> move_target::read_limits(management::api& api, std::string source) {
    const std::vector<management::queue_info> listed = co_await api.queues(queue_);
    bool is_proven = co_await api.prove_identity(control_, queue_);
    if (!is_proven)
        is_proven = co_await api.prove_identity(control_, source);
    if (!is_proven)
        session_.log().warning(
            std::format("checking '{}' without --api-url: the broker refused the "
                        "temporary queue that shows whether the API is its own",
                        queue_));
    const auto found = std::ranges::find(listed, queue_, &management::queue_info::name);
    if (!is_proven || found == listed.end() ||
        (found->type != "classic" && found->type != "quorum"))
        co_return false;
    const management::policy_set policies = co_await api.policies();
    bool has_ttl = false;
    for (const management::queue_settings& each : possible_settings(*found, policies)) {
        has_ttl = has_ttl || each.values.contains("message-ttl");
        if (each.rejects_when_full())
            continue;
        if (each.values.contains("max-length-bytes")) {
            limit_.reset();
            limit_origin_.clear();
            co_return false;
        }
        const auto limit = each.values.find("max-length");
        if (limit != each.values.end() && limit->second.value.is_number() &&
            (!limit_ || limit->second.value < *limit_)) {
            limit_ = limit->second.value.get<std::int64_t>();
            limit_origin_ = management::describe_setting(limit->first, limit->second, queue_);
        }
    }
    rejects_when_full_ = !limit_;
    is_unchecked_ = !limit_ && !has_ttl;
    co_return true;
}

asio::awaitable<void> move_target::inspect(client main_client) {
    const queue_inspection found = co_await inspect_usual_queue(control_, queue_);
    if (const auto overflow = found.arguments.find("x-overflow"))
        rejects_when_full_ = overflow->as_string().value_or("").starts_with("reject-publish");
    if (const auto limit = found.arguments.find("x-max-length"))
        limit_ = limit->as_integer();
    if (!found.may_be_stream)
        co_return;
    try {
        const queue_kind kind = co_await read_queue_kind(main_client, queue_, control_.broker());
        is_unchecked_ = kind == queue_kind::stream; // a stream's length lags by seconds
    } catch (const error& fault) {
        if (!is_channel_error(fault))
            throw;
    }
}

std::uint32_t move_target::room() const {
    if (rejects_when_full_)
        return group_size_max;
    if (limit_ || has_readers_)
        return static_cast<std::uint32_t>(
            std::clamp<std::int64_t>(limit_.value_or(length_max_) - length_, 0, group_size_max));
    // A full group is safe for an empty queue: the queue could drop only tasks of this group, whose
    // originals are still in the source.
    return length_ == 0 ? group_size_max : 1;
}

asio::awaitable<std::uint32_t> move_target::start_group() {
    // The queue drops no tasks, and its length is unreadable or changed by consumers: skip the
    // checks.
    is_unchecked_ |= rejects_when_full_ && (has_readers_ || !may_count_);
    if (is_unchecked_)
        co_return unlimited_group;
    if (!may_count_)
        co_return 0;
    wake_up pause(session_.executor());
    length_ = co_await read_length();
    for (; room() == 0 && has_readers_ && waited_ < room_wait_max; waited_ += room_pause) {
        co_await pause.wait_for(room_pause);
        length_ = co_await read_length();
    }
    is_group_safe_ = rejects_when_full_ || limit_ || has_readers_;
    if (room() == 1 && !limit_ && ++single_count_ == slow_single_count)
        session_.log().info(std::format("moving one task at a time, in case '{}' has a length "
                                        "limit; if it has none, --unchecked is faster",
                                        queue_));
    co_return room();
}

advice move_target::explain_lack_of_room() const {
    if (!limit_origin_.empty())
        return {std::format("{}, so '{}' could drop its oldest tasks; no task is lost",
                            limit_origin_, queue_),
                "run the command again when it has room", exit_code::temporary};
    if (limit_)
        return {std::format("'{}' has reached its length limit of {}, and would drop its oldest "
                            "tasks; no task is lost",
                            queue_, *limit_),
                "run the command again when it has room", exit_code::temporary};
    return {std::format("cannot know whether '{}' drops tasks, because {}; no task is lost", queue_,
                        may_count_ ? "its consumers would hide a length limit"
                                   : "the user may not count them"),
            "give --api-url, so that its policies can be read, or --unchecked if it has no length "
            "limit or rejects tasks when it is full",
            exit_code::temporary};
}

asio::awaitable<std::optional<advice>> move_target::check_group(std::uint32_t confirmed_count) {
    if (is_unchecked_ || confirmed_count == 0)
        co_return std::nullopt;
    const std::uint32_t expected = length_ + confirmed_count;
    std::uint32_t length = 0;
    wake_up pause(session_.executor());
    for (int reads_left = length_read_count_max; reads_left > 0; --reads_left) {
        length = co_await read_length();
        if (length >= expected)
            co_return std::nullopt;
        co_await check_for_workers();
        if (has_readers_)
            break;
        co_await pause.wait_for(length_pause);
    }
    if (has_readers_ && is_group_safe_)
        co_return std::nullopt;
    const std::string kept =
        std::format("the source queue keeps the last {}, which may now be in both queues",
                    stats::count_of(confirmed_count, "task"));
    if (has_readers_)
        co_return advice{
            std::format(
                "cannot know whether '{}' has dropped tasks, because a consumer has started",
                queue_),
            kept, exit_code::temporary};
    const std::uint32_t lost = std::min(expected - length, length_);
    co_return advice{
        std::format("'{}' discards tasks: it has {} instead of {}, and no consumer; {}", queue_,
                    length, expected,
                    lost == 0 ? "no task is lost"
                              : std::format("up to {} of its oldest are lost", lost)),
        "remove its length limit or TTL, or set its overflow to reject-publish; " + kept,
        exit_code::temporary};
}

asio::awaitable<std::uint32_t> move_target::read_length() {
    const side_channel channel(control_);
    const queue_counts counts = co_await read_queue_counts(channel, queue_);
    length_max_ = std::max(length_max_, counts.ready);
    has_readers_ = has_readers_ || counts.consumers > 0;
    co_return counts.ready;
}

/// Sets has_readers_ if the target has workers and is not paused. The broker does not count workers
/// that poll as consumers, so this looks for their roll-call queue.
asio::awaitable<void> move_target::check_for_workers() {
    if (has_readers_)
        co_return;
    try {
        stats::roll_call_locator locator(control_);
        const stats::roll_call_site site = co_await locator.locate(queue_);
        has_readers_ = site.is_in_use();
        if (has_readers_) {
            const bool is_paused = co_await read_pause(control_, queue_);
            has_readers_ = !is_paused;
        }
    } catch (const error& fault) {
        if (!is_channel_error(fault))
            throw;
    }
}

} // namespace taskwire::tools::admin
