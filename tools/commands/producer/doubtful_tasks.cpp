#include <commands/producer/doubtful_tasks.hpp>

#include <common/io/escalate.hpp>
#include <queues/broker/queue_traits.hpp>
#include <queues/broker/queues.hpp>

#include <asio/co_spawn.hpp>

#include <algorithm>
#include <utility>

namespace taskwire::tools::producer {

namespace {

/// A nack within this time of the last try counts as prompt. A leader that has lost its majority
/// needs much longer to nack a message.
constexpr std::chrono::seconds prompt_time_max{5};

bool is_nacked(const doubtful_tasks::task& what) {
    return what.outcome.what() == publish_outcome::kind::nacked;
}

} // namespace

doubtful_tasks::doubtful_tasks(connection_pool& pool, connection_watch& watch, std::string queue,
                               handlers tell)
    : pool_(pool),
      watch_(watch),
      queue_(std::move(queue)),
      tell_(std::move(tell)),
      never_woken_(pool.executor()) {}

void doubtful_tasks::add(const client& on, task what) {
    tasks_.push_back(std::move(what));
    if (tasks_.size() == 1)
        asio::co_spawn(pool_.executor(), find_queue(on), escalate);
}

asio::awaitable<void> doubtful_tasks::find_queue(client on) {
    asked_ = 0;
    const answer before = answer_;
    try {
        std::function<asio::awaitable<void>()> question = [this, on] { return ask(on); };
        co_await watch_.await_answer(std::move(question));
        if (co_await is_refusing(on, before))
            answer_ = answer::refusing;
        if (has_answered())
            watch_.on_queue_back();
        if (answer_ != answer::gone && std::any_of(tasks_.begin(), tasks_.end(), is_nacked))
            co_await prepare_another_try();
    } catch (const error& fault) {
        answer_ = answer::none;
        tell_.on_fault(fault);
    }
    tried_at_ = std::chrono::steady_clock::now();
    for (const task& each : std::exchange(tasks_, {}))
        tell_.on_found(each, judge(each), next_attempt(each));
}

asio::awaitable<void> doubtful_tasks::ask(client on) {
    ++asked_;
    try {
        const auto counts = co_await read_counts(std::move(on), queue_);
        if (!counts)
            answer_ = answer::gone;
        else if (counts->ready > 0)
            answer_ = answer::filled;
        else
            answer_ = may_lack_leader(*counts) ? answer::empty : answer::consumed;
    } catch (const error& fault) {
        if (fault.code() != reply_code::access_refused)
            throw;
        answer_ = answer::filled; // without the permission to ask, assume that the queue works
    }
}

/// True if an empty queue has itself refused a task that was published again, as the queue does
/// when the task exceeds its max-length-bytes. An unavailable queue causes nacks too. So a nack
/// counts as a refusal only if it came promptly, and the queue was working both before and after
/// the try. Any answer from a classic queue shows that the queue is working. For a quorum queue,
/// the answer must show consumers or messages. `before` is the queue's answer before the try.
asio::awaitable<bool> doubtful_tasks::is_refusing(client broker, answer before) {
    const auto is_nacked_again = [](const task& each) {
        return is_nacked(each) && each.last != attempt::first;
    };
    if ((answer_ != answer::empty && answer_ != answer::consumed) || asked_ > 1 ||
        std::chrono::steady_clock::now() > tried_at_ + prompt_time_max ||
        std::ranges::none_of(tasks_, is_nacked_again))
        co_return false;
    if (answer_ == answer::consumed && before != answer::empty)
        co_return true;
    try {
        if (!is_classic_)
            is_classic_ = co_await is_classic(broker);
    } catch (const error&) { // the next try of the tasks will reveal a lasting problem
        co_return false;
    }
    co_return *is_classic_;
}

/// True if the queue is known to be classic; false if the user lacks the permission to find out.
/// RabbitMQ 3 reveals a queue's type only when it refuses a declaration, so a declaration is the
/// fallback.
asio::awaitable<bool> doubtful_tasks::is_classic(client broker) {
    try {
        const queue_kind kind = co_await read_queue_kind(broker, queue_, pool_.broker());
        const broker_facts facts = co_await broker_facts_of(broker);
        if (kind == queue_kind::classic ||
            (kind == queue_kind::other && facts.can_disable_delivery_limit))
            co_return kind == queue_kind::classic;
    } catch (const error& fault) {
        if (fault.code() != reply_code::access_refused)
            throw;
    }
    control_channel control(pool_);
    const planned_queue usual =
        plan_work_queue(queue_, queue_type::quorum, failed_queue_of(queue_));
    const queue_inspection found = co_await inspect_queue(control, usual);
    co_return !found.traits.may_be_quorum();
}

/// Backs off if the last try has failed while the queue still did not answer, and then switches to
/// a new channel. If a channel's first message reaches a quorum queue without a leader, the broker
/// nacks all further messages on that channel until the old leader's node is back.
/// Source: RabbitMQ 3.10.8, rabbit_fifo_client.erl, enqueue/3.
asio::awaitable<void> doubtful_tasks::prepare_another_try() {
    const bool was_in_vain = std::any_of(
        tasks_.begin(), tasks_.end(), [](const task& each) { return each.last == attempt::blind; });
    if (!was_in_vain || has_answered()) {
        backoff_.reset();
    } else {
        const error silence(failure{make_error_code(errc::request_timed_out)});
        if (!watch_.may_await_queue(silence))
            throw silence;
        co_await never_woken_.wait_for(backoff_.next());
    }
    co_await tell_.change_channel();
}

/// The failure of an `informed` try can be final. After a return, the next try is always informed,
/// because the exchange returns a message without asking the queue. After a nack, the next try is
/// informed only if the queue has answered, because an unavailable queue causes nacks too.
doubtful_tasks::attempt doubtful_tasks::next_attempt(const task& what) const {
    return has_answered() || !is_nacked(what) ? attempt::informed : attempt::blind;
}

/// A task's failure is final if the queue does not exist, or if the queue was available and has
/// refused the task. If the request for the counts had to be repeated (`asked_` > 1), the queue was
/// unavailable for a while, so the task gets another try.
doubtful_tasks::finding doubtful_tasks::judge(const task& what) const {
    if (answer_ == answer::none)
        return finding::unknown;
    const bool was_informed = what.last == attempt::informed ||
                              (what.last == attempt::blind && answer_ == answer::refusing);
    const bool has_refused = was_informed && asked_ == 1 && next_attempt(what) == attempt::informed;
    return answer_ == answer::gone || has_refused ? finding::was_meant : finding::try_again;
}

} // namespace taskwire::tools::producer
