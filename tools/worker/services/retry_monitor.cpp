#include <worker/services/retry_monitor.hpp>

#include <broker/advice.hpp>
#include <task_format/format.hpp>
#include <units/duration.hpp>

#include <fmt/format.h>

#include <algorithm>
#include <functional>
#include <set>
#include <utility>

namespace taskwire::tools::worker {

namespace {

/// From its expiry in the retry queue until a task is ready in its queue: some milliseconds, unless
/// the broker is busy.
constexpr std::chrono::seconds move_time_max{1};
constexpr std::chrono::seconds check_interval_max{60};
constexpr std::chrono::seconds check_interval_min{1};
constexpr std::chrono::milliseconds check_lead{500};
/// A run that waits for tasks in such a retry queue says so.
constexpr std::chrono::seconds long_wait{10};
/// How often a retry queue is renewed. One with tasks seldom, and never at once: up to RabbitMQ 4.2
/// that counts as a failed delivery of the first one, and 20 of them, also by many short runs, end
/// its wait.
constexpr std::chrono::minutes renewal_if_empty{1};
constexpr std::chrono::hours renewal_if_used{12};

} // namespace

retry_monitor::retry_monitor(const strand& executor, queue_counter& counter,
                             const connection_watch& outages, reporter& log,
                             const queue_choice& queue,
                             const std::vector<std::chrono::milliseconds>& delays,
                             std::string policy)
    : service(executor),
      counter_(counter),
      outages_(outages),
      log_(log),
      failed_queue_(queue.failed),
      policy_(std::move(policy)) {
    for (const retry_priority priority : {retry_priority::normal, retry_priority::high})
        for (const std::chrono::milliseconds each : std::set(delays.begin(), delays.end()))
            queues_.push_back(
                {each, priority, retry_queue_name(queue.name, each, priority), rung_watch(each)});
}

asio::awaitable<void> retry_monitor::run() {
    while (!is_stopped() && !is_forbidden_) {
        check_at_ = next_check_at();
        while (!is_stopped() && clock::now() < check_at_)
            co_await sleep_until(check_at_);
        if (!is_stopped() && outages_.is_connected())
            co_await check();
    }
}

void retry_monitor::on_retry(const std::string& name, std::chrono::milliseconds at_least) {
    const auto now = clock::now();
    for (retry_queue& each : queues_) {
        if (each.name != name)
            continue;
        each.state = existence::present;
        each.own.add(now, now + at_least);
        // A longer wait is seen in the queue itself.
        const auto unseen = std::min<std::chrono::milliseconds>(each.time, move_time_max);
        moving_until_ = std::max(moving_until_, now + unseen + move_time_max);
    }
    if (now + at_least < check_at_) { // that check would be too late
        check_at_ = std::min(check_at_, next_check_at());
        wake();
    }
}

asio::awaitable<bool> retry_monitor::is_empty(retry_queue& which) {
    const auto asked_at = clock::now();
    const queue_answer answer = co_await counter_.survey(which.name);
    if (const auto* none = std::get_if<no_count>(&answer)) {
        if (++which.failure_count == 2) {
            log_.warning(fmt::format("cannot check whether tasks are waiting in '{}': {}",
                                     which.name, none->why));
        }
        co_return false;
    }
    which.failure_count = 0;
    const auto* counts = std::get_if<queue_counts>(&answer);
    which.state = counts != nullptr ? existence::present : existence::missing;
    const auto now = clock::now();
    if (counts == nullptr) {
        lose_all(which);
        co_return true;
    }
    if (which.own.on_count(counts->ready, asked_at, now)) {
        log_.warning(fmt::format(
            "tasks have left '{}' before their time; a policy with 'message-ttl' returns them "
            "early, and one with 'expires' deletes them; this policy prevents that: {}",
            which.name, policy_));
    }
    co_await renew(which, counts->ready > 0);
    if (which.watch.on_count(counts->ready, now)) {
        log_.warning(fmt::format("tasks stay in '{}' for more than {}, but should wait for {}; "
                                 "check whether it has a leader: rabbitmq-queues quorum_status {}",
                                 which.name, format_duration(which.time + rung_watch::grace),
                                 format_duration(which.time), shell_word(which.name)));
    }
    if (counts->ready > 0) {
        moving_until_ = std::max(moving_until_, now + move_time_max);
        co_return false;
    }
    co_return true;
}

/// An `expires` policy deletes a retry queue with its tasks. Consumers and basic.get put that off,
/// publishers do not. Source: rabbit_fifo, is_expired().
asio::awaitable<void> retry_monitor::renew(retry_queue& which, bool has_tasks) {
    const auto now = clock::now();
    const std::chrono::milliseconds pause = has_tasks ? renewal_if_used : renewal_if_empty;
    if (has_tasks && !which.renewed_at)
        which.renewed_at = now;
    if (!may_renew_ || (which.renewed_at && now - *which.renewed_at < pause))
        co_return;
    which.renewed_at = now;
    try {
        co_await counter_.renew(which.name);
    } catch (const error& fault) {
        may_renew_ = fault.code() != reply_code::access_refused;
    }
}

void retry_monitor::on_missing(const std::string& name) {
    for (retry_queue& each : queues_)
        if (each.name == name)
            lose_all(each);
}

void retry_monitor::lose_all(retry_queue& which) {
    const std::size_t count = which.own.lose_all(clock::now());
    if (count == 0)
        return;
    has_lost_tasks_ = true;
    log_.error(fmt::format("{} that waited in '{}' {} lost: that queue was deleted, by a user or "
                           "by a policy with 'expires'",
                           count == 1 ? "a task" : fmt::format("{} tasks", count), which.name,
                           count == 1 ? "is" : "are"),
               "this policy keeps it from expiring: " + policy_);
}

asio::awaitable<bool> retry_monitor::are_empty() {
    for (retry_queue& each : queues_) {
        if (each.priority == retry_priority::high && each.state == existence::unknown) {
            const broker_version version = co_await counter_.version();
            if (!needs_high_priority_retry_queues(version))
                each.state = existence::missing; // the broker would log the question as an error
        }
        if (each.state == existence::missing)
            continue;
        const bool has_none = co_await is_empty(each);
        if (!has_none) {
            if (each.state == existence::present && each.failure_count == 0 &&
                each.time >= long_wait) {
                log_.warning_once(
                    fmt::format("the queue is empty; waiting for the delayed tasks and retries in "
                                "'{}'; --exit-when-idle would not wait for them",
                                each.name));
            }
            co_return false;
        }
    }
    co_return clock::now() >= moving_until_;
}

/// Shortly before a task is due, because later nobody can tell whether it was lost. A queue that
/// does not answer is checked seldom, because each try can cost the control connection.
retry_monitor::clock::time_point retry_monitor::next_check_at() const {
    const auto now = clock::now();
    auto next = now + check_interval_max;
    if (std::ranges::any_of(queues_,
                            [](const retry_queue& each) { return each.failure_count > 1; }))
        return next;
    for (const retry_queue& each : queues_)
        if (const auto due = each.own.next_due())
            next = std::min(next, *due - check_lead);
    return std::max(next, now + check_interval_min);
}

/// What others take counts as missing, unless they are still at it.
asio::awaitable<void> retry_monitor::check_failed_queue() {
    const queue_answer answer = co_await counter_.survey(failed_queue_);
    if (std::holds_alternative<no_count>(answer))
        co_return;
    const auto* counts = std::get_if<queue_counts>(&answer);
    const std::uint32_t ready = counts != nullptr ? counts->ready : 0;
    const std::uint64_t missing = kept_.on_count(ready);
    if (missing > 0 && (!counts || counts->consumers == 0)) {
        log_.warning_once(
            fmt::format("'{}' has lost failed tasks, unless another client removed them; a policy "
                        "with a length limit drops the oldest; this policy keeps them all: {}",
                        failed_queue_, policy_));
        log_.detail(fmt::format("{} are missing; there are {}", missing, ready));
    }
}

asio::awaitable<void> retry_monitor::check() {
    try {
        if (!kept_.is_empty())
            co_await check_failed_queue();
        for (retry_queue& each : queues_)
            if (each.state == existence::present)
                co_await is_empty(each);
    } catch (const error& refusal) {
        log_.detail(fmt::format("cannot check the retry queues: {}", refusal.what()));
        is_forbidden_ = true;
    }
}

} // namespace taskwire::tools::worker
