#include <commands/worker/services/empty_check.hpp>

#include <common/cli/shell_word.hpp>
#include <common/cli/suggested_command.hpp>

#include <fmt/format.h>

#include <algorithm>
#include <functional>

namespace taskwire::tools::worker {

namespace {

constexpr std::size_t followed_retry_count_max = 10'000;
constexpr std::chrono::seconds sampling_lead{1};
constexpr std::chrono::milliseconds sampling_pause{250};

advice advise_on_check(const work_queue& queue, const error& refusal) {
    return {
        "cannot check whether tasks are left: " + advise(refusal, queue.context).problem,
        fmt::format("to print the required permissions: {}",
                    suggested_command("topology", "--print ctl " + shell_operands({queue.name}))),
        exit_code::no_permission};
}

} // namespace

empty_check::empty_check(const service_context& context)
    : service(context.executor), context_(context), retries_(context.queues.size()) {
    for (const work_queue& each : context.queues)
        dead_nodes_.emplace_back(context, each);
}

void empty_check::on_disconnected() {
    std::ranges::for_each(dead_nodes_, &dead_node_check::on_disconnected);
}

void empty_check::on_reconnected() {
    for (dead_node_check& each : dead_nodes_)
        each.deliveries().on_reconnected(clock::now());
}

// --- retries that the broker holds back

empty_check::clock::time_point empty_check::own_retries::needs_samples_from() const {
    auto result = clock::time_point::max();
    for (const auto& each : due_by_attempt)
        result = std::min(result, each.second - sampling_lead);
    return result;
}

/// The previous sample decides whether the queue may have rejected a retry. In the current sample,
/// a retry that has just returned would look like a backlog.
void empty_check::own_retries::on_sample(bool may_reject_now, bool is_shared) {
    const auto now = clock::now();
    const auto horizon = is_shared ? now + sampling_lead : now;
    const auto is_due = [horizon](const auto& each) { return each.second <= horizon; };
    const auto missing = is_shared ? 0 : std::ranges::count_if(due_by_attempt, is_due);
    const bool may_have_rejected =
        std::exchange(may_reject, may_reject_now).value_or(may_reject_now);
    hidden.add(static_cast<std::uint64_t>(missing), may_have_rejected, now);
    if (is_shared)
        total = 0;
    if (hidden.size() == 0)
        std::erase_if(due_by_attempt, is_due);
}

void empty_check::on_retried(const scheduling::task_event& retried) {
    own_retries& retries = retries_[retried.queue.value_or(0)];
    if (retries.due_by_attempt.empty())
        retries.may_reject.reset();
    if (retries.due_by_attempt.size() < followed_retry_count_max)
        retries.due_by_attempt.emplace(std::pair(retried.task_id, retried.count),
                                       clock::now() + retried.time);
    if (!std::exchange(is_watching_, true))
        wake();
}

void empty_check::on_delivery(std::size_t queue, const scheduling::task_facts& task) {
    if (context_.options.exit_when_empty)
        dead_nodes_[queue].deliveries().on_delivery(task, clock::now());
    if (task.identity.attempt > 1) // extract() removes one entry; tasks can share an id
        retries_[queue].due_by_attempt.extract({task.id, task.identity.attempt});
}

asio::awaitable<void> empty_check::run() {
    while (!is_stopped()) {
        for (const work_queue& each : context_.queues)
            if (context_.outages.is_connected() &&
                retries_[each.number].needs_samples_from() <= clock::now())
                co_await sample(each);
        auto next = clock::time_point::max();
        for (const own_retries& each : retries_)
            next = std::min(next, each.needs_samples_from());
        is_watching_ = next <= clock::now();
        co_await sleep_until(is_watching_ ? clock::now() + sampling_pause : next);
    }
}

/// Reads the queue's counts, to see whether the queue may be full and whether other workers share
/// it. The sum of the ready tasks and this worker's deliveries shrinks only if somebody else takes
/// a task.
asio::awaitable<void> empty_check::sample(const work_queue& queue) {
    own_retries& retries = retries_[queue.number];
    if (queue.loss || context_.outages.awaits_queue(queue.name))
        co_return retries.on_sample(true, false);
    const std::uint64_t delivered = queue.delivery_count;
    try {
        const queue_counts counts = co_await context_.counter.read(queue.name);
        const std::size_t own_consumer_count =
            context_.intake.consumer_count(queue.number) +
            context_.intake.lingering_consumer_count(queue.number);
        const std::size_t in_transit_max = scheduling::saturating_sub(
            context_.tasks.options().prefetch, context_.tasks.held_tasks().size());
        const bool has_shrunk =
            counts.ready + queue.delivery_count + in_transit_max < retries.total;
        retries.on_sample(counts.ready > 0, has_shrunk || counts.consumers > own_consumer_count);
        retries.total = std::max(retries.total, counts.ready + delivered);
    } catch (const error& fault) {
        if (is_away(fault))
            retries.on_sample(true, false);
    }
}

/// Call it when the queue is empty, and no delivery is on its way.
bool empty_check::are_retries_back(const work_queue& queue) {
    own_retries& retries = retries_[queue.number];
    retries.on_sample(false, queue.delivery_count < retries.total);
    const std::uint64_t count = retries.hidden.size();
    if (count == 0)
        return true;
    const std::string subject =
        count == 1 ? "a task that failed is" : fmt::format("{} tasks that failed are", count);
    if (retries.hidden.is_overdue(clock::now())) {
        retries = {};
        context_.log.error(
            fmt::format("{} due for a retry, but did not return to the queue", subject),
            "to check the queues: rabbitmqctl list_queues name messages");
        has_lost_tasks_ = true;
        return true;
    }
    context_.log.warning_once(
        fmt::format("waiting: {} due for a retry, but '{}' was full or unavailable; the broker "
                    "tries again every three minutes",
                    subject, queue.name));
    return false;
}

// --- whether tasks are left

/// A task moves from a retry queue to its work queue, so the work queues are checked after the
/// retry queues. They are also checked first: while one has tasks, the retry queues do not matter.
asio::awaitable<empty_check::finding> empty_check::check() {
    finding result;
    const auto may_be_moving = [](const work_queue& each) { return each.retries.may_be_moving(); };
    if (std::ranges::any_of(context_.queues, may_be_moving))
        co_return result;
    for (const step next :
         {step::work_queue, step::retry_queues, step::dead_node, step::proof, step::held_back}) {
        for (work_queue& each : context_.queues) {
            if (each.loss)
                continue;
            bool is_empty = false;
            try {
                is_empty = co_await finds_no_task(each, next);
            } catch (const error& fault) { // consumers and fetchers report their own errors
                if (fault.code() == reply_code::access_refused)
                    result.refusal = advise_on_check(each, fault);
            }
            if (!is_empty)
                co_return result;
        }
    }
    result.is_empty = true;
    co_return result;
}

asio::awaitable<bool> empty_check::finds_no_task(work_queue& queue, step next) {
    dead_node_check& dead_node = dead_nodes_[queue.number];
    bool is_empty = false;
    if (next == step::retry_queues) {
        is_empty = co_await are_retry_queues_empty(queue);
    } else if (next == step::dead_node) {
        const bool may_hold_tasks = co_await dead_node.may_hold_tasks();
        is_empty = !may_hold_tasks;
    } else if (next == step::held_back) {
        is_empty = are_retries_back(queue);
    } else {
        dead_node.deliveries().on_question();
        is_empty = co_await is_queue_empty(queue, next == step::proof);
        if (is_empty && context_.tasks.is_idle())
            dead_node.deliveries().on_answer();
    }
    co_return is_empty;
}

/// If the consumers use all the channels that the broker allows, the check borrows a consumer's
/// channel. The consumers are idle at this point.
asio::awaitable<bool> empty_check::are_retry_queues_empty(work_queue& queue) {
    bool are_empty = co_await queue.retries.are_empty();
    if (context_.pool.control().lacks_channel()) {
        const std::function<asio::awaitable<void>()> recheck = [&]() -> asio::awaitable<void> {
            are_empty = co_await queue.retries.are_empty();
        };
        co_await context_.intake.lend_channel(recheck);
    }
    co_return are_empty;
}

/// Asks for the message count on each consumer's own channel, where the count arrives after any
/// deliveries in transit. Without a consumer, only the leader's answer to a basic.get proves that
/// the queue is empty.
asio::awaitable<bool> empty_check::is_queue_empty(const work_queue& queue, bool needs_proof) {
    if (context_.tasks.is_handing_back() || context_.outages.awaits_queue(queue.name) ||
        context_.intake.is_lending())
        co_return false;
    const std::vector<const queue_consumer*> consumers = context_.intake.consumers(queue.number);
    for (const queue_consumer* each : consumers) {
        if (!each->is_open()) // the consumer may have returned a task to the queue
            co_return false;
        const bool is_empty = co_await each->is_queue_empty();
        if (!is_empty)
            co_return false;
    }
    if (!consumers.empty())
        co_return true;
    if (!needs_proof) {
        const queue_counts counts = co_await context_.counter.read(queue.name);
        co_return counts.ready == 0;
    }
    const queue_answer answer = co_await context_.counter.survey(queue.name);
    const auto* counts = std::get_if<queue_counts>(&answer);
    co_return counts != nullptr && counts->ready == 0;
}

} // namespace taskwire::tools::worker
