#include <commands/worker/publish/retry_monitor.hpp>

#include <common/task_format/lease_markers.hpp>
#include <queues/broker/advice.hpp>
#include <queues/broker/related_queues.hpp>

#include <algorithm>
#include <format>
#include <utility>

namespace taskwire::tools::worker {

namespace {

/// The time allowed for a task to move from its retry queue to the work queue once it has expired.
/// The move takes a few milliseconds, unless the broker is busy.
constexpr std::chrono::seconds move_time_max{1};
constexpr std::chrono::seconds check_interval_max{60};
constexpr std::chrono::seconds check_interval_min{1};
constexpr std::chrono::milliseconds check_lead{500};
/// After this time, other workers may have created queues that the last search has not seen.
constexpr std::chrono::minutes search_validity{1};
/// If --exit-when-empty waits for tasks in a retry queue with at least this delay, the worker
/// warns.
constexpr std::chrono::seconds long_wait{10};
/// How often a retry queue is renewed, so that it does not expire. A queue that holds tasks is
/// renewed rarely, and not at its first check. Up to RabbitMQ 4.2, each renewal counts as a failed
/// delivery of the first task, and 20 failed deliveries end that task's wait early. Many
/// short-lived workers could reach that number if each renewed the queue at once.
constexpr std::chrono::minutes renewal_if_empty{1};
constexpr std::chrono::hours renewal_if_used{12};

} // namespace

retry_monitor::retry_monitor(const strand& executor, queue_counter& counter,
                             const connection_watch& outages, reporter& log, std::string queue,
                             std::vector<std::chrono::milliseconds> delays)
    : service(executor),
      counter_(counter),
      outages_(outages),
      log_(log),
      queue_(std::move(queue)),
      delays_(std::move(delays)) {}

retry_monitor::retry_queue& retry_monitor::entry_for(const std::string& name) {
    if (const auto known = std::ranges::find(queues_, name, &retry_queue::name);
        known != queues_.end())
        return *known;
    const std::chrono::milliseconds time{std::stoll(name.substr(name.rfind('.') + 1))};
    return queues_.emplace_back(retry_queue{time, name});
}

std::vector<std::string> retry_monitor::known_queues() const {
    std::vector<std::string> names;
    for (const retry_queue& each : queues_)
        if (!each.is_missing)
            names.push_back(each.name);
    return names;
}

void retry_monitor::forget(const std::string& name) {
    entry_for(name).is_missing = true;
    on_missing(name);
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
    retry_queue& used = entry_for(name);
    used.is_missing = false;
    used.due_times.insert(now + at_least);
    // A task with a short delay may leave the retry queue before a count shows it, so it is
    // presumed to be moving. A task with a longer delay shows up in the retry queue's count.
    const auto unseen = std::min<std::chrono::milliseconds>(used.time, move_time_max);
    moving_until_ = std::max(moving_until_, now + unseen + move_time_max);
    if (now + at_least < check_at_) { // the task is due before the planned check
        check_at_ = std::min(check_at_, next_check_at());
        wake();
    }
}

asio::awaitable<std::optional<std::uint32_t>> retry_monitor::count(retry_queue& which,
                                                                   proof demand) {
    const queue_answer answer = co_await counter_.survey(which.name, demand);
    if (const auto* none = std::get_if<no_count>(&answer)) {
        if (++which.failure_count == 2 && !counter_.lacks_connection()) {
            log_.warning(std::format("cannot check whether tasks are waiting in '{}': {}",
                                     which.name, none->why));
        }
        co_return std::nullopt;
    }
    which.failure_count = 0;
    const auto* counts = std::get_if<queue_counts>(&answer);
    which.is_missing = counts == nullptr;
    const auto now = clock::now();
    if (counts == nullptr) {
        on_missing(which.name);
        co_return 0;
    }
    which.due_times.erase(which.due_times.begin(), which.due_times.upper_bound(now));
    co_await renew(which, counts->ready > 0);
    if (counts->ready > 0)
        moving_until_ = std::max(moving_until_, now + move_time_max);
    co_return counts->ready;
}

/// An `expires` policy deletes an unused retry queue with its tasks. A consumer or a basic.get
/// restarts the expiry timer, but publishing does not. Source: rabbit_fifo, is_expired().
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
    retry_queue& which = entry_for(name);
    const auto count =
        std::distance(which.due_times.upper_bound(clock::now()), which.due_times.end());
    which.due_times.clear();
    if (count == 0)
        return;
    has_lost_tasks_ = true;
    log_.error(std::format("{} that waited in '{}' {} lost: that queue was deleted, by a user or "
                           "by a policy with 'expires'",
                           count == 1 ? "a task" : std::format("{} tasks", count), which.name,
                           count == 1 ? "is" : "are"),
               "this policy keeps it from expiring: " + policy_);
}

/// Returns the retry queues that may exist, besides the known ones.
asio::awaitable<std::vector<std::string>> retry_monitor::find_other_queues() {
    const broker_facts facts = co_await counter_.facts();
    std::vector<std::string> names = retry_queues_of(queue_, with_round_delays(delays_), facts);
    for (const std::string& known : known_queues())
        std::erase(names, known);
    std::vector<std::string> surveyed = names;
    surveyed.push_back(marker_queue_of(queue_)); // asking now saves a round trip
    const queue_answers found = co_await counter_.survey_in_parallel(surveyed);
    may_have_marker_queue_ = !is_missing_in(found, surveyed.back());
    std::erase_if(names, [&found](const std::string& name) { return is_missing_in(found, name); });
    for (const std::string& name : names)
        entry_for(name).is_missing = false;
    search_due_ = clock::now() + search_validity;
    co_return names;
}

asio::awaitable<std::optional<std::uint64_t>>
retry_monitor::count_all(std::vector<std::string> names) {
    std::uint64_t total = 0;
    for (const std::string& name : names) {
        retry_queue& each = entry_for(name);
        const auto found = co_await count(each, total > 0 ? proof::none : proof::without_consumers);
        if (!found)
            co_return std::nullopt;
        if (total == 0 && *found > 0 && each.time >= long_wait)
            log_.warning_once(
                std::format("the queue is empty; waiting for the delayed tasks and retries in "
                            "'{}'; --exit-when-idle would not wait for them",
                            each.name));
        total += *found;
    }
    co_return total;
}

/// The search for other queues is costly, so it runs only when the known ones are empty. It runs
/// again after a wait, in which other workers may have created further queues.
asio::awaitable<std::optional<std::uint64_t>> retry_monitor::count_waiting() {
    std::optional<std::uint64_t> total = co_await count_all(known_queues());
    if (total == 0U && clock::now() >= search_due_) {
        const std::vector<std::string> others = co_await find_other_queues();
        total = co_await count_all(others);
    }
    if (total > 0U)
        search_due_ = {};
    co_return total == 0U && may_be_moving() ? std::nullopt : total;
}

/// The next check comes shortly before a task is due. After that time, a missing retry queue no
/// longer shows whether the task was lost or has returned. While a queue does not answer, checks
/// are rare, because each check can make the broker close the control connection.
retry_monitor::clock::time_point retry_monitor::next_check_at() const {
    const auto now = clock::now();
    auto next = now + check_interval_max;
    if (std::ranges::any_of(queues_,
                            [](const retry_queue& each) { return each.failure_count > 1; }))
        return next;
    for (const retry_queue& each : queues_)
        if (!each.due_times.empty())
            next = std::min(next, *each.due_times.begin() - check_lead);
    return std::max(next, now + check_interval_min);
}

asio::awaitable<void> retry_monitor::check() {
    try {
        for (retry_queue& each : queues_)
            if (!each.is_missing && !(is_stopped() && each.due_times.empty()))
                co_await count(each, proof::without_consumers);
    } catch (const error& refusal) {
        log_.detail(std::format("cannot check the retry queues: {}", refusal.what()));
        is_forbidden_ = true;
    }
}

} // namespace taskwire::tools::worker
