#include <producer/silence_watch.hpp>

#include <broker/queues.hpp>
#include <task_format/roll_call.hpp>

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <set>
#include <utility>
#include <vector>

namespace taskwire::tools::producer {

namespace {

constexpr std::chrono::seconds first_silence_max{5};
constexpr std::chrono::seconds later_silence_max{10};
constexpr std::chrono::seconds check_interval_max{60};
constexpr std::chrono::seconds unexplained_silence_max{60};
constexpr std::uint64_t heartbeat_bytes_max = 64; // in a second

/// Until tasks that are published now can start.
std::chrono::milliseconds delay_of(const producer_options& options) {
    const std::chrono::milliseconds none{0};
    if (!options.begin_at)
        return options.delay.value_or(none);
    return std::max(none, std::chrono::ceil<std::chrono::milliseconds>(
                              *options.begin_at - std::chrono::system_clock::now()));
}

/// The producer has no --retry, by which the user could name the delays of a worker that has left.
std::vector<std::chrono::milliseconds> whole_retry_times() {
    std::vector<std::chrono::milliseconds> result;
    for (int count = 1; count < 60; ++count) {
        result.emplace_back(std::chrono::seconds{count});
        result.emplace_back(std::chrono::minutes{count});
    }
    return result;
}

/// Whether a roll call reports this id unchanged.
bool is_recognizable(const std::string& id) {
    return !id.empty() && std::ranges::all_of(id, [](char each) {
        return each >= ' ' && each <= '~' && each != '\\';
    });
}

} // namespace

silence_watch::silence_watch(const strand& executor, const producer_options& options,
                             connection_pool& pool, reporter& log, const task_ledger& ledger,
                             reply_consumer& replies, loss_handler on_lost)
    : options_(options),
      to_(pool.broker()),
      log_(log),
      ledger_(ledger),
      replies_(replies),
      on_lost_(std::move(on_lost)),
      reader_(pool, {.retries = {},
                     .counts_leftovers = true,
                     .follows_workers = true,
                     .last_guesses = whole_retry_times(),
                     .after_roll_call = [this](auto& queue) { return drop_foreign_tasks(queue); }}),
      stopped_(executor) {}

void silence_watch::on_confirmed() {
    ++event_count_;
    detector_.reset();
    if (ledger_.awaited_count() > ledger_.outstanding() + 1)
        return;
    silent_since_ = clock::now() + delay_of(options_);
    next_check_ = silent_since_ + first_silence_max;
}

void silence_watch::on_reply() {
    ++event_count_;
    detector_.on_reply();
    silent_since_ = clock::now();
    next_check_ = silent_since_ + later_silence_max;
}

void silence_watch::stop() {
    is_stopped_ = true;
    stopped_.now();
    reader_.close();
}

bool silence_watch::is_due() const {
    return !is_stopped_ && replies_.is_connected() &&
           ledger_.awaited_count() > ledger_.outstanding() && clock::now() >= next_check_;
}

/// A request would time out behind a large reply on a slow link, so the link must be idle.
asio::awaitable<void> silence_watch::run() {
    while (!is_stopped_) {
        const counters before = co_await replies_.connection().read_counters();
        if (!is_stopped_)
            co_await stopped_.wait_for(std::chrono::seconds{1});
        const counters after = co_await replies_.connection().read_counters();
        if (is_due() && after.bytes_received - before.bytes_received <= heartbeat_bytes_max)
            co_await check();
    }
}

asio::awaitable<void> silence_watch::check() {
    const std::uint64_t events_before = event_count_;
    verdict found{verdict::kind::unknown, "the queues behind an exchange cannot be checked"};
    try {
        if (!options_.exchange)
            found = co_await sample();
    } catch (const error& fault) {
        detector_.reset();
        found.reason = advise(fault, make_advice_context({}, to_, options_.queue)).problem;
    }
    const bool was_blocked = reader_.was_blocked();
    co_await reader_.rest();
    if (!is_due())
        co_return detector_.reset();
    if (event_count_ != events_before || ledger_.outstanding() > 0) {
        detector_.reset();
        found = {};
    }
    if (found.state == verdict::kind::checking)
        co_return;
    if (found.state == verdict::kind::lost)
        co_return on_lost_(found.reason);

    const clock::duration silence = clock::now() - silent_since_;
    next_check_ = clock::now() + std::min<clock::duration>(silence / 4, check_interval_max);
    if (was_blocked) // the broker keeps that connection until a heartbeat fails
        next_check_ = clock::now() + check_interval_max;
    if (found.state == verdict::kind::unknown)
        log_.warning_once(fmt::format(
            "cannot know whether results can still come: {}; still waiting", found.reason));
    else
        log_.detail("no reply yet; the tasks may be ready, running or waiting for a retry");
}

asio::awaitable<silence_watch::verdict> silence_watch::sample() {
    const auto counts = co_await read_counts(replies_.connection(), options_.queue);
    if (counts && counts->ready > 0) { // which needs no roll call
        detector_.reset();
        verdict result;
        if (counts->consumers == 0 &&
            counts->ready + ledger_.outstanding() >= ledger_.awaited_count())
            co_await report_untaken_tasks();
        else if (counts->ready > ledger_.awaited_count() &&
                 clock::now() >= silent_since_ + unexplained_silence_max)
            result = {verdict::kind::unknown, "the queue has a backlog from other producers"};
        co_return result;
    }
    loss_detector::sample seen;
    const bool is_last = detector_.next_rigor() == status::rigor::exhaustive;
    seen.queue = co_await read_status();
    if (is_last && !seen.queue.problem)
        seen.may_be_classic = co_await may_be_classic();
    if (is_last) {
        const bool is_drained = co_await replies_.is_drained();
        if (!is_drained)
            detector_.reset();
    }
    seen.awaited = ledger_.awaited_count();
    co_return detector_.add(std::move(seen), clock::now());
}

/// A worker that polls or waits for a limit is a consumer only of the roll-call queue.
asio::awaitable<void> silence_watch::report_untaken_tasks() {
    if (std::exchange(has_reported_untaken_, true))
        co_return;
    std::optional<queue_counts> workers;
    try {
        const std::string name = roll_call_queue_of(options_.queue);
        if (!refusal_may_overflow(name, to_))
            workers = co_await read_counts(replies_.connection(), name);
    } catch (const error& fault) {
        log_.detail(fmt::format("cannot count the workers: {}", fault.what()));
    }
    if (workers && workers->consumers > 0)
        log_.info(
            fmt::format("the workers of '{}' are busy, paused or at a limit; see taskwire status",
                        options_.queue));
    else
        log_.warning(fmt::format("no worker is taking tasks from '{}'; start one with taskwire "
                                 "worker --reply, or resume the queue if it is paused",
                                 options_.queue));
}

asio::awaitable<status::queue_status> silence_watch::read_status() {
    const std::vector<std::string> names{options_.queue};
    std::vector<status::queue_status> found = co_await reader_.read(names, detector_.next_rigor());
    co_return std::move(found.front());
}

asio::awaitable<bool> silence_watch::may_be_classic() {
    queue_kind kind = queue_kind::unknown;
    try {
        kind = co_await read_queue_kind(replies_.connection(), options_.queue, to_);
    } catch (const error& fault) {
        if (fault.code() != reply_code::access_refused)
            throw;
    }
    co_return kind != queue_kind::other;
}

/// Leaves out the running tasks if their ids show that none is awaited. Returns true if the tasks
/// can then only be in the retry queues.
bool silence_watch::drop_foreign_tasks(status::queue_status& queue) const {
    std::multiset<std::string> running;
    for (const worker_report& worker : queue.workers)
        for (const worker_report::running_task& each : worker.oldest_tasks)
            running.insert(each.id);
    const auto may_be_running = [&running](const tracked_task& task) {
        return running.contains(task.id) || !is_recognizable(task.id);
    };
    if (running.size() != queue.sum(&worker_report::running) ||
        (!running.empty() && ledger_.any_awaited(may_be_running)))
        return false;
    for (worker_report& each : queue.workers)
        each.running = 0;
    return queue.other_consumers().value_or(0) == 0 && queue.silent_workers == 0U;
}

} // namespace taskwire::tools::producer
