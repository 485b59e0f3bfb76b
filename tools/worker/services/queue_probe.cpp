#include <worker/services/queue_probe.hpp>

#include <broker/queue_stats.hpp>
#include <broker/queues.hpp>
#include <cli/shell_word.hpp>

#include <asio/redirect_error.hpp>
#include <fmt/format.h>

#include <algorithm>
#include <vector>

namespace taskwire::tools::worker {

namespace {

advice advise_on_sight(const work_queue& queue, const error& refusal) {
    return {"cannot check whether tasks are left: " + advise(refusal, queue.context).problem,
            fmt::format("to print the required permissions: taskwire topology --print ctl {}",
                        shell_operands({queue.name})),
            exit_code::no_permission};
}

} // namespace

// --- whether tasks are left

/// A task moves from a retry queue to its work queue, so the work queues are checked last. They are
/// also checked first: while one has tasks, the retry queues do not matter.
asio::awaitable<queue_probe::finding> queue_probe::look_for_tasks() {
    enum class check { work_queue, retry_queues, proof };
    finding result;
    std::size_t asked = 0;
    try {
        for (const check each : {check::work_queue, check::retry_queues, check::proof}) {
            for (asked = 0; asked < queues_.size(); ++asked) {
                bool is_empty = queues_[asked].loss.has_value();
                if (!is_empty && each == check::retry_queues)
                    is_empty = co_await are_rungs_empty(queues_[asked].waiting);
                else if (!is_empty)
                    is_empty = co_await is_queue_empty(asked, each == check::proof);
                if (!is_empty)
                    co_return result;
            }
        }
        asked = 0;
        result.is_empty = co_await are_retries_back();
    } catch (const error& fault) { // consumers and fetchers report their own errors
        if (fault.code() == reply_code::access_refused)
            result.refusal = advise_on_sight(queues_[asked], fault);
    }
    co_return result;
}

/// False while the broker may still hold tasks that it counts nowhere; see expected_tasks. If
/// others consume the queue, too, they may have got them.
asio::awaitable<bool> queue_probe::are_retries_back() {
    const std::size_t count = driver_.tasks().late_retry_count(clock::now());
    if (count == 0)
        co_return true;
    const queue_answer answer = co_await survey(by_, queues_.front().name); // it is the only one
    const auto* counts = std::get_if<queue_counts>(&answer);
    if (counts != nullptr && counts->consumers > driver_.consumer_count(0))
        co_return true;
    const std::string which =
        count == 1 ? "a task that failed is" : fmt::format("{} tasks that failed are", count);
    if (const std::size_t lost = driver_.give_up_retries(); lost > 0) {
        say_.error(fmt::format("{} due for a retry, but did not return to the queue", which),
                   "to check the queues: rabbitmqctl list_queues name messages");
        has_given_up_retries_ = true;
        co_return true;
    }
    say_.warning_once(fmt::format("waiting: {} due for a retry, but {} was full or unavailable; "
                                  "the broker tries again every three minutes",
                                  which, names_of(queues_)));
    co_return false;
}

/// If the driver has all channels that the user may open, it lends one: it has nothing to do.
asio::awaitable<bool> queue_probe::are_rungs_empty(rungs& which) {
    bool are_empty = co_await which.are_empty(by_);
    if (by_.lacks_channel()) {
        const std::function<asio::awaitable<void>()> look = [&]() -> asio::awaitable<void> {
            are_empty = co_await which.are_empty(by_);
        };
        co_await driver_.lend_channel(look);
    }
    co_return are_empty;
}

/// A consumer's own channel answers after the deliveries that are on their way to it. Without a
/// consumer, only the leader's answer to a basic.get is proof.
asio::awaitable<bool> queue_probe::is_queue_empty(std::size_t queue, bool needs_proof) {
    if (driver_.tasks().is_handing_back() || connection_.awaits_queue(queues_[queue].name))
        co_return false;
    const std::vector<const queue_consumer*> consumers = driver_.consumers(queue);
    for (const queue_consumer* each : consumers) {
        if (!each->is_open()) // it may have returned a task to the queue
            co_return false;
        const bool is_empty = co_await each->is_queue_empty();
        if (!is_empty)
            co_return false;
    }
    if (!consumers.empty())
        co_return true;
    if (!needs_proof) {
        const queue_counts counts = co_await read_queue_counts(by_, queues_[queue].name);
        co_return counts.ready == 0;
    }
    const queue_answer answer = co_await survey(by_, queues_[queue].name);
    const auto* counts = std::get_if<queue_counts>(&answer);
    co_return counts != nullptr && counts->ready == 0;
}

// --- whether those in rungs are still there

void queue_probe::on_event(const scheduling::task_event& what) {
    if (what.kind == scheduling::event_kind::kept)
        queues_[what.queue.value_or(0)].waiting.on_kept();
    if (what.kind != scheduling::event_kind::over ||
        what.end.outcome != scheduling::task_outcome::retried)
        return;
    if (next_check_.expiry() > clock::now() + what.end.retry_in)
        next_check_.cancel(); // it would be too late
}

asio::awaitable<void> queue_probe::watch_rungs() {
    while (!is_stopped_) {
        auto first = clock::time_point::max();
        for (const work_queue& each : queues_)
            first = std::min(first, each.waiting.next_check(clock::now()));
        next_check_.expires_at(first);
        std::error_code stopped;
        co_await next_check_.async_wait(asio::redirect_error(asio::use_awaitable, stopped));
        if (!stopped && connection_.is_connected())
            co_await check_rungs();
    }
}

asio::awaitable<void> queue_probe::check_rungs() {
    for (work_queue& each : queues_) {
        try {
            co_await each.waiting.check(by_);
        } catch (const error& refusal) {
            say_.detail(fmt::format("cannot check the retry queues: {}", refusal.what()));
        }
    }
}

void queue_probe::stop() {
    is_stopped_ = true;
    next_check_.cancel();
}

bool queue_probe::has_lost_tasks() const {
    const auto has_lost = [](const work_queue& each) { return each.waiting.lost() > 0; };
    return has_given_up_retries_ || std::ranges::any_of(queues_, has_lost);
}

} // namespace taskwire::tools::worker
