#include <worker/worker.hpp>

#include <broker/queues.hpp>
#include <cli/shell_word.hpp>

#include <fmt/format.h>

namespace taskwire::tools::worker {

/// A task moves from a rung to the queue, so the queue counts after the rungs. It is asked before,
/// too: while it has tasks, nobody needs to know of the rungs.
asio::awaitable<bool> worker::is_all_empty() {
    if (clock::now() < returning_until_)
        co_return false;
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
            is_empty = co_await are_retries_back();
        co_return is_empty;
    } catch (const error& fault) {
        if (fault.code() == reply_code::access_refused)
            fail_for_lack_of_sight(queues_[asked], fault);
        co_return false; // the intake's end will be reported
    }
}

/// False while the broker may still hold tasks that it counts nowhere; see expected_tasks. If
/// others consume the queue, too, they may have got them.
asio::awaitable<bool> worker::are_retries_back() {
    const std::size_t count = tasks().late_retry_count(clock::now());
    if (count == 0)
        co_return true;
    for (std::size_t queue = 0; queue < queues_.size(); ++queue) {
        const queue_answer answer = co_await survey(carrier_, queues_[queue].name);
        const auto* counts = std::get_if<queue_counts>(&answer);
        if (counts != nullptr && counts->consumers > crew_.consumer_count(queue))
            co_return true;
    }
    const std::string which =
        count == 1 ? "a task that failed is" : fmt::format("{} tasks that failed are", count);
    if (const std::size_t lost = crew_.give_up_retries(); lost > 0) {
        say_.error(fmt::format("{} due again, but never came back", which),
                   "see whether they are in a queue: rabbitmqctl list_queues name messages");
        status_.on_fault(to_int(exit_code::failed_tasks));
        co_return true;
    }
    say_.warning_once(
        fmt::format("waiting: {} due again, but {} was full or away; the broker tries "
                    "again every three minutes",
                    which, queue_names()));
    co_return false;
}

/// The end that was asked for would never come.
void worker::fail_for_lack_of_sight(const work_queue& queue, const error& refusal) {
    const std::string why = advise(refusal, queue.context).problem;
    const std::string remedy =
        fmt::format("the rights that it needs are printed by: taskwire-worker topology --print "
                    "ctl {}",
                    shell_operands({queue.name}));
    fail(to_int(exit_code::no_permission), "cannot see whether tasks are left: " + why, remedy);
}

/// If the crew has all channels that the user may open, it lends one: it has nothing to do.
asio::awaitable<bool> worker::are_rungs_empty(rungs& which) {
    bool are_empty = co_await which.are_empty(carrier_);
    if (carrier_.lacks_channel()) {
        const std::function<asio::awaitable<void>()> look = [&]() -> asio::awaitable<void> {
            are_empty = co_await which.are_empty(carrier_);
        };
        co_await crew_.lend_channel(look);
    }
    co_return are_empty;
}

asio::awaitable<bool> worker::is_queue_empty(std::size_t queue) {
    if (!tasks().returned_count())
        co_return false;
    if (tasks().is_throttled() && crew_.consumer_count(queue) == 0) { // maybe for an hour
        const queue_answer answer = co_await survey(carrier_, queues_[queue].name);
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

} // namespace taskwire::tools::worker
