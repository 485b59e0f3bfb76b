#include <commands/producer/silence_watch.hpp>

#include <common/task_format/roll_call.hpp>
#include <queues/broker/queues.hpp>

#include <algorithm>
#include <format>
#include <optional>
#include <set>
#include <utility>
#include <vector>

namespace taskwire::tools::producer {

namespace {

constexpr std::chrono::seconds first_silence_max{5};
constexpr std::chrono::seconds later_silence_max{10};
constexpr std::chrono::seconds check_interval_max{10};
constexpr std::chrono::seconds blocked_check_interval{60};
constexpr std::chrono::seconds unexplained_silence_max{60};
/// A connection that receives at most this many bytes per second carries only heartbeats.
constexpr std::uint64_t heartbeat_bytes_max = 64;

/// The time until tasks that are published now can start.
std::chrono::milliseconds delay_of(const producer_options& options) {
    const std::chrono::milliseconds none{0};
    if (!options.begin_at)
        return options.delay.value_or(none);
    return std::max(none, std::chrono::ceil<std::chrono::milliseconds>(
                              *options.begin_at - std::chrono::system_clock::now()));
}

/// True if a roll call would report this task id unchanged, so that the ids can be compared.
bool is_recognizable(const std::string& id) {
    return !id.empty() && std::ranges::all_of(id, [](char each) {
        return each >= ' ' && each <= '~' && each != '\\';
    });
}

stats::reader_options
reader_options_for(const producer_options& options,
                   std::function<bool(stats::queue_status&)> after_roll_call) {
    stats::reader_options result;
    result.api_url = options.api_url;
    result.counts_leftovers = true;
    result.follows_workers = true;
    result.after_roll_call = std::move(after_roll_call);
    return result;
}

} // namespace

silence_watch::silence_watch(const strand& executor, const producer_options& options,
                             connection_pool& pool, reporter& log, const task_ledger& ledger,
                             reply_consumer& replies, loss_handler on_missing)
    : options_(options),
      broker_(pool.broker()),
      log_(log),
      ledger_(ledger),
      replies_(replies),
      on_missing_(std::move(on_missing)),
      reader_(pool, reader_options_for(options,
                                       [this](auto& queue) { return drop_foreign_tasks(queue); })),
      stopped_(executor) {}

asio::awaitable<void> silence_watch::read_baseline() {
    const std::string name = failed_queue_of(options_.queue);
    // The size of the broker's error text, not counting the names of the queue and the vhost.
    constexpr std::size_t refusal_size_max = 160;
    if (options_.exchange || refusal_may_overflow(name, broker_, refusal_size_max))
        co_return;
    try {
        const auto length = co_await count_ready(replies_.connection(), name);
        detector_.set_baseline(name, length.value_or(0));
    } catch (const error& fault) {
        log_.detail(std::format("cannot count the failed tasks: {}", fault.what()));
    }
}

void silence_watch::on_confirmed() {
    ++event_count_;
    detector_.reset();
    if (ledger_.awaited_count() > ledger_.outstanding() + 1)
        return;
    silent_since_ = clock::now() + delay_of(options_);
    next_check_ = silent_since_ + first_silence_max;
}

void silence_watch::on_reply(bool has_failed) {
    ++event_count_;
    detector_.reset();
    if (has_failed)
        detector_.on_failed_result();
    consumers_.reset();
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

/// Checks the queue whenever a check is due and the connection has been idle for a second. On a
/// slow link, a request would time out behind a large reply.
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
    } catch (const management::api_error& fault) {
        detector_.reset();
        const advice& cause = fault.reason();
        found.reason = cause.problem + (cause.remedy.empty() ? "" : "; " + cause.remedy);
    } catch (const error& fault) {
        detector_.reset();
        found.reason = advise(fault, make_advice_context({}, broker_, options_.queue)).problem;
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
        co_return on_missing_(found.reason, true);

    const clock::duration silence = clock::now() - silent_since_;
    next_check_ = clock::now() + std::min<clock::duration>(silence / 4, check_interval_max);
    // Check less often after an alarm has blocked the roll call: the broker keeps each blocked
    // connection open until a heartbeat fails.
    if (was_blocked)
        next_check_ = clock::now() + blocked_check_interval;
    if (found.state == verdict::kind::missing)
        on_missing_(found.reason, false);
    else if (found.state == verdict::kind::unknown)
        log_.warning_once(std::format(
            "cannot know whether results can still come: {}; still waiting", found.reason));
    else
        log_.detail("no reply yet; the tasks may be ready, running or waiting for a retry");
}

asio::awaitable<silence_watch::verdict> silence_watch::sample() {
    const auto counts = co_await read_counts(replies_.connection(), options_.queue);
    const bool has_backlog = counts && counts->ready > 0;
    // While the queue has ready tasks, one roll call is enough to explain why no replies arrive.
    // The roll call is repeated only when the number of consumers changes.
    if (!has_backlog || counts->consumers != consumers_) {
        const stats::rigor effort = detector_.next_rigor();
        const std::vector<std::string> names{options_.queue};
        const std::vector<stats::queue_status> found = co_await reader_.read(names, effort);
        consumers_ = found.front().consumers;
        explain_silence(found.front());
        for (const worker_report& each : found.front().workers)
            detector_.count_unanswered(each, replies_.latest_queue());
        if (effort == stats::rigor::exhaustive) {
            if (!co_await replies_.is_drained())
                detector_.reset();
        }
        detector_.set_reply_outage(replies_.describe_outage());
        if (!has_backlog)
            co_return detector_.add(found.front(), ledger_.awaited_count(), clock::now());
    }
    detector_.reset();
    verdict result;
    if (counts->ready > ledger_.awaited_count() && counts->consumers > 0 &&
        clock::now() >= silent_since_ + unexplained_silence_max)
        result = {verdict::kind::unknown, "the queue has a backlog from other producers"};
    co_return result;
}

void silence_watch::explain_silence(const stats::queue_status& queue) {
    const bool lacks_worker = queue.is_paused != true && (queue.ready > 0U || queue.waiting > 0U);
    if (const std::string cause = stats::why_stalled(queue); !cause.empty())
        log_.warning_once(cause + (lacks_worker ? " with --reply" : ""));
    for (const worker_report& each : queue.workers)
        if (!each.replies)
            log_.warning_once("--reply",
                              std::format("worker {}:{} lacks --reply, so its tasks give no result",
                                          each.host, each.pid));
    if (queue.waiting > 0U && std::ranges::none_of(queue.workers, &worker_report::replies))
        log_.warning_once("--reply",
                          std::format("waiting for the retries and delayed tasks of '{}'; if they "
                                      "are not from this run, the workers may lack --reply",
                                      queue.queue));
}

/// Removes the running tasks from `queue` if their ids show that they all belong to other
/// producers. Returns true if the awaited tasks are neither ready nor running, so that only the
/// retry queues remain to be checked.
bool silence_watch::drop_foreign_tasks(stats::queue_status& queue) const {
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
    return queue.ready.value_or(0) == 0 && queue.other_consumers().value_or(0) == 0 &&
           queue.silent_workers == 0U;
}

} // namespace taskwire::tools::producer
