#include <worker/publish/rungs.hpp>

#include <broker/advice.hpp>
#include <task_format/queue_plan.hpp>
#include <units/duration.hpp>

#include <fmt/format.h>

#include <algorithm>
#include <functional>
#include <set>
#include <utility>

namespace taskwire::tools::worker {

namespace {

/// From its expiry in the rung until a task is ready in its queue: some milliseconds, unless the
/// broker is busy.
constexpr std::chrono::seconds move_time_max{1};
constexpr std::chrono::seconds check_interval_max{60};
constexpr std::chrono::seconds check_interval_min{1};
constexpr std::chrono::milliseconds check_lead{500};
/// A run that waits for tasks in such a rung says so.
constexpr std::chrono::seconds long_wait{10};
/// How often a rung is renewed. One with tasks seldom, and never at once: up to RabbitMQ 4.2 that
/// counts as a failed delivery of the first one, and 20 of them, also by many short runs, end its
/// wait.
constexpr std::chrono::minutes renewal_if_empty{1};
constexpr std::chrono::hours renewal_if_used{12};

} // namespace

rungs::rungs(const std::string& queue, const std::vector<std::chrono::milliseconds>& times,
             reporter& say, std::string failed_queue, std::string remedy)
    : say_(say), failed_queue_(std::move(failed_queue)), remedy_(std::move(remedy)) {
    for (const retry_priority priority : {retry_priority::normal, retry_priority::high})
        for (const std::chrono::milliseconds each : std::set(times.begin(), times.end()))
            rungs_.push_back(
                {each, priority, retry_queue_name(queue, each, priority), rung_watch(each)});
}

void rungs::on_retry(const std::string& name, clock::time_point now,
                     std::chrono::milliseconds at_least) {
    for (rung& each : rungs_) {
        if (each.queue != name)
            continue;
        each.is = state::there;
        each.own.add(now, now + at_least);
        // A longer wait is seen in the queue itself.
        const auto unseen = std::min<std::chrono::milliseconds>(each.time, move_time_max);
        moving_until_ = std::max(moving_until_, now + unseen + move_time_max);
    }
}

asio::awaitable<bool> rungs::is_empty(carrier& by, rung& which) {
    const auto asked_at = clock::now();
    const queue_answer answer = co_await survey(by, which.queue);
    if (const auto* none = std::get_if<no_count>(&answer)) {
        if (++which.doubt_count == 2) {
            say_.warning(fmt::format("cannot check whether tasks are waiting in '{}': {}",
                                     which.queue, none->why));
        }
        co_return false;
    }
    which.doubt_count = 0;
    const auto* counts = std::get_if<queue_counts>(&answer);
    which.is = counts != nullptr ? state::there : state::missing;
    const auto now = clock::now();
    if (counts == nullptr) {
        lose_all(which, now);
        co_return true;
    }
    if (which.own.on_count(counts->ready, asked_at, now)) {
        say_.warning(fmt::format(
            "tasks have left '{}' before their time; a policy with 'message-ttl' returns them "
            "early, and one with 'expires' deletes them{}",
            which.queue, remedy_.empty() ? "" : "; this policy prevents that: " + remedy_));
    }
    co_await renew(by, which, counts->ready > 0);
    if (which.watch.on_count(counts->ready, now)) {
        say_.warning(fmt::format("tasks stay in '{}' for more than {}, but should wait for {}; "
                                 "check whether it has a leader: rabbitmq-queues quorum_status {}",
                                 which.queue, format_duration(which.time + rung_watch::grace),
                                 format_duration(which.time), shell_word(which.queue)));
    }
    if (counts->ready > 0) {
        moving_until_ = std::max(moving_until_, now + move_time_max);
        co_return false;
    }
    co_return true;
}

/// An `expires` policy deletes a rung with its tasks. Consumers and basic.get put that off,
/// publishers do not. Source: rabbit_fifo, is_expired().
asio::awaitable<void> rungs::renew(carrier& by, rung& which, bool has_tasks) {
    const auto now = clock::now();
    const std::chrono::milliseconds pause = has_tasks ? renewal_if_used : renewal_if_empty;
    if (has_tasks && !which.renewed_at)
        which.renewed_at = now;
    if (!may_renew_ || (which.renewed_at && now - *which.renewed_at < pause))
        co_return;
    which.renewed_at = now;
    try {
        const std::function<bool(const delivery&)> none = [](const delivery&) { return false; };
        co_await by.get(which.queue, none);
    } catch (const error& fault) {
        may_renew_ = fault.code() != reply_code::access_refused;
    }
}

void rungs::on_missing(const std::string& name, clock::time_point now) {
    for (rung& each : rungs_)
        if (each.queue == name)
            lose_all(each, now);
}

void rungs::lose_all(rung& which, clock::time_point now) {
    const std::size_t count = which.own.lose_all(now);
    if (count == 0)
        return;
    lost_ += count;
    say_.error(fmt::format("{} that waited in '{}' {} lost: that queue was deleted, by a user or "
                           "by a policy with 'expires'",
                           count == 1 ? "a task" : fmt::format("{} tasks", count), which.queue,
                           count == 1 ? "is" : "are"),
               remedy_.empty() ? remedy_ : "this policy keeps it from expiring: " + remedy_);
}

asio::awaitable<bool> rungs::are_empty(carrier& by) {
    for (rung& each : rungs_) {
        if (each.priority == retry_priority::high && each.is == state::unknown) {
            const broker_version version = co_await by.version();
            if (!needs_high_priority_retry_queues(version))
                each.is = state::missing; // the broker would log the question as an error
        }
        if (each.is == state::missing)
            continue;
        const bool has_none = co_await is_empty(by, each);
        if (!has_none) {
            if (each.is == state::there && each.doubt_count == 0 && each.time >= long_wait) {
                say_.warning_once(
                    fmt::format("the queue is empty; waiting for the delayed tasks and retries in "
                                "'{}'; --exit-when-idle would not wait for them",
                                each.queue));
            }
            co_return false;
        }
    }
    co_return clock::now() >= moving_until_;
}

rungs::clock::time_point rungs::next_check(clock::time_point now) const {
    auto next = now + check_interval_max;
    for (const rung& each : rungs_)
        next = std::min(next, each.own.next_due().value_or(next) - check_lead);
    return std::max(next, now + check_interval_min);
}

/// What others take counts as missing, unless they are still at it.
asio::awaitable<void> rungs::check_failed_queue(carrier& by) {
    const queue_answer answer = co_await survey(by, failed_queue_);
    if (std::holds_alternative<no_count>(answer))
        co_return;
    const auto* counts = std::get_if<queue_counts>(&answer);
    const std::uint32_t ready = counts != nullptr ? counts->ready : 0;
    const std::uint64_t missing = kept_.on_count(ready);
    if (missing > 0 && (!counts || counts->consumers == 0)) {
        say_.warning_once(
            fmt::format("'{}' has lost failed tasks, unless another client removed them; a policy "
                        "with a length limit drops the oldest; this policy keeps them all: {}",
                        failed_queue_, remedy_));
        say_.detail(fmt::format("{} are missing; there are {}", missing, ready));
    }
}

asio::awaitable<void> rungs::check(carrier& by) {
    if (!kept_.is_empty())
        co_await check_failed_queue(by);
    for (rung& each : rungs_)
        if (each.is == state::there)
            co_await is_empty(by, each);
}

} // namespace taskwire::tools::worker
