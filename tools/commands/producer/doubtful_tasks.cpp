#include <commands/producer/doubtful_tasks.hpp>

#include <common/io/escalate.hpp>
#include <queues/broker/queues.hpp>

#include <asio/co_spawn.hpp>

#include <algorithm>
#include <utility>

namespace taskwire::tools::producer {

namespace {

bool is_nacked(const doubtful_tasks::task& what) {
    return what.outcome.what() == publish_outcome::kind::nacked;
}

} // namespace

doubtful_tasks::doubtful_tasks(const strand& executor, connection_watch& watch, std::string queue,
                               handlers tell)
    : strand_(executor),
      watch_(watch),
      queue_(std::move(queue)),
      tell_(std::move(tell)),
      never_woken_(executor) {}

void doubtful_tasks::add(const client& on, task what) {
    tasks_.push_back(std::move(what));
    if (tasks_.size() == 1)
        asio::co_spawn(strand_, find_queue(on), escalate);
}

asio::awaitable<void> doubtful_tasks::find_queue(client on) {
    asked_ = 0;
    try {
        std::function<asio::awaitable<void>()> question = [this, on] { return ask(on); };
        co_await watch_.await_answer(std::move(question));
        if (answer_ == answer::filled)
            watch_.on_queue_back();
        if (answer_ != answer::gone && std::any_of(tasks_.begin(), tasks_.end(), is_nacked))
            co_await prepare_another_try();
    } catch (const error& fault) {
        answer_ = answer::none;
        tell_.on_fault(fault);
    }
    for (const task& each : std::exchange(tasks_, {}))
        tell_.on_found(each, judge(each), next_attempt(each));
}

asio::awaitable<void> doubtful_tasks::ask(client on) {
    ++asked_;
    try {
        const auto ready = co_await count_ready(std::move(on), queue_);
        answer_ = !ready ? answer::gone : *ready == 0 ? answer::empty : answer::filled;
    } catch (const error& fault) {
        if (fault.code() != reply_code::access_refused)
            throw;
        answer_ = answer::filled; // as far as we may know
    }
}

/// A channel whose first message meets a quorum queue without a leader is refused all further ones
/// until the old leader's node is back. Source: RabbitMQ 3.10.8, rabbit_fifo_client.erl, enqueue/3.
asio::awaitable<void> doubtful_tasks::prepare_another_try() {
    const bool was_in_vain = std::any_of(
        tasks_.begin(), tasks_.end(), [](const task& each) { return each.last == attempt::blind; });
    if (!was_in_vain || answer_ == answer::filled) {
        backoff_.reset();
    } else {
        const error silence(failure{make_error_code(errc::request_timed_out)});
        if (!watch_.may_await_queue(silence))
            throw silence;
        co_await never_woken_.wait_for(backoff_.next());
    }
    co_await tell_.change_channel();
}

/// An exchange returns a message by itself; a queue has to answer before it can refuse one.
doubtful_tasks::attempt doubtful_tasks::next_attempt(const task& what) const {
    return answer_ == answer::filled || !is_nacked(what) ? attempt::informed : attempt::blind;
}

/// A queue that had to be asked for again was away.
doubtful_tasks::finding doubtful_tasks::judge(const task& what) const {
    if (answer_ == answer::none)
        return finding::unknown;
    const bool has_refused =
        what.last == attempt::informed && asked_ == 1 && next_attempt(what) == attempt::informed;
    return answer_ == answer::gone || has_refused ? finding::was_meant : finding::try_again;
}

} // namespace taskwire::tools::producer
