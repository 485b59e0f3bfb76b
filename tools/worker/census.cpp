#include <worker/census.hpp>

#include <broker/queues.hpp>
#include <cli/shell_word.hpp>

#include <asio/redirect_error.hpp>
#include <fmt/format.h>

#include <algorithm>

namespace taskwire::tools::worker {

namespace {

advice advise_on_sight(const work_queue& queue, const error& refusal) {
    return {"cannot see whether tasks are left: " + advise(refusal, queue.context).problem,
            fmt::format("the rights that it needs are printed by: taskwire-worker topology --print "
                        "ctl {}",
                        shell_operands({queue.name})),
            exit_code::no_permission};
}

} // namespace

// --- whether tasks are left

/// A task moves from a rung to the queue, so the queue counts after the rungs. It is asked before,
/// too: while it has tasks, nobody needs to know of the rungs.
asio::awaitable<census::finding> census::look_for_tasks() {
    finding result;
    std::size_t asked = 0;
    try {
        bool is_empty = true;
        for (std::size_t queue = 0; queue < queues_.size() && is_empty; ++queue) {
            asked = queue;
            is_empty = co_await is_queue_empty(queue);
            if (is_empty)
                is_empty = co_await are_rungs_empty(queues_[queue].waiting);
            if (is_empty)
                is_empty = co_await is_queue_empty(queue);
        }
        if (is_empty)
            result.is_empty = co_await are_retries_back();
    } catch (const error& fault) { // an intake reports its own end
        if (fault.code() == reply_code::access_refused)
            result.refusal = advise_on_sight(queues_[asked], fault);
    }
    co_return result;
}

/// False while the broker may still hold tasks that it counts nowhere; see expected_tasks. If
/// others consume the queue, too, they may have got them.
asio::awaitable<bool> census::are_retries_back() {
    const std::size_t count = crew_.tasks().late_retry_count(clock::now());
    if (count == 0)
        co_return true;
    for (std::size_t queue = 0; queue < queues_.size(); ++queue) {
        const queue_answer answer = co_await survey(by_, queues_[queue].name);
        const auto* counts = std::get_if<queue_counts>(&answer);
        if (counts != nullptr && counts->consumers > crew_.consumer_count(queue))
            co_return true;
    }
    const std::string which =
        count == 1 ? "a task that failed is" : fmt::format("{} tasks that failed are", count);
    if (const std::size_t lost = crew_.give_up_retries(); lost > 0) {
        say_.error(fmt::format("{} due again, but never came back", which),
                   "see whether they are in a queue: rabbitmqctl list_queues name messages");
        has_given_up_retries_ = true;
        co_return true;
    }
    say_.warning_once(
        fmt::format("waiting: {} due again, but {} was full or away; the broker tries "
                    "again every three minutes",
                    which, names_of(queues_)));
    co_return false;
}

/// If the crew has all channels that the user may open, it lends one: it has nothing to do.
asio::awaitable<bool> census::are_rungs_empty(rungs& which) {
    bool are_empty = co_await which.are_empty(by_);
    if (by_.lacks_channel()) {
        const std::function<asio::awaitable<void>()> look = [&]() -> asio::awaitable<void> {
            are_empty = co_await which.are_empty(by_);
        };
        co_await crew_.lend_channel(look);
    }
    co_return are_empty;
}

asio::awaitable<bool> census::is_queue_empty(std::size_t queue) {
    if (!crew_.tasks().returned_count())
        co_return false;
    if (crew_.tasks().is_throttled() && crew_.consumer_count(queue) == 0) { // maybe for an hour
        const queue_answer answer = co_await survey(by_, queues_[queue].name);
        const auto* counts = std::get_if<queue_counts>(&answer);
        co_return counts != nullptr && counts->ready == 0;
    }
    bool is_empty = false; // nobody can tell while all are paused
    for (const auto& each : crew_.intakes(queue)) {
        if (each->is_paused())
            continue; // others take the tasks
        // An intake that is opening again may have returned a task to the queue.
        if (!each->is_open())
            co_return false;
        is_empty = co_await each->is_queue_empty();
        if (!is_empty)
            break;
    }
    co_return is_empty;
}

// --- whether those in rungs are still there

void census::on_event(const scheduling::task_event& what) {
    using kind = scheduling::task_event::kind;
    if (what.what == kind::kept)
        queues_[what.from.value_or(0)].waiting.on_kept();
    if (what.what != kind::over || what.end.fate != scheduling::task_fate::retried)
        return;
    if (next_check_.expiry() > clock::now() + what.end.retry_in)
        next_check_.cancel(); // it would be too late
}

asio::awaitable<void> census::watch_rungs() {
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

asio::awaitable<void> census::check_rungs() {
    for (work_queue& each : queues_) {
        try {
            co_await each.waiting.check(by_);
        } catch (const error& refusal) {
            say_.detail(fmt::format("cannot look at the tasks that wait: {}", refusal.what()));
        }
    }
}

void census::stop() {
    is_stopped_ = true;
    next_check_.cancel();
}

bool census::has_lost_tasks() const {
    const auto has_lost = [](const work_queue& each) { return each.waiting.lost() > 0; };
    return has_given_up_retries_ || std::ranges::any_of(queues_, has_lost);
}

} // namespace taskwire::tools::worker
