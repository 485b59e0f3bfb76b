#include <commands/worker/services/empty_check.hpp>

#include <common/cli/shell_word.hpp>
#include <common/cli/suggested_command.hpp>
#include <common/task_format/lease_markers.hpp>
#include <queues/stats/status_text.hpp>

#include <algorithm>
#include <format>
#include <functional>

namespace taskwire::tools::worker {

namespace {

constexpr std::size_t followed_retry_count_max = 10'000;
constexpr std::chrono::seconds sampling_lead{1};
constexpr std::chrono::milliseconds sampling_pause{250};

advice advise_on_check(const work_queue& queue, const error& refusal) {
    return {
        "cannot check whether tasks are left: " + advise(refusal, queue.context).problem,
        std::format("to print the required permissions: {}",
                    suggested_command("topology", "--print ctl " + shell_operands({queue.name}))),
        exit_code::no_permission};
}

} // namespace

empty_check::empty_check(const service_context& context)
    : service(context.executor),
      context_(context),
      retries_(context.queues.size()),
      outages_(context.queues.size()) {
    for (const work_queue& each : context.queues)
        dead_nodes_.emplace_back(context, each);
}

void empty_check::on_disconnected(const close_reason& reason) {
    // If the broker itself has closed the connection, its node is alive and requeues the
    // deliveries.
    if (!reason.by_peer)
        std::ranges::for_each(dead_nodes_, &dead_node_check::on_disconnected);
    is_broker_away_ = is_broker_away_ || !is_channel_limit(to_error(reason));
}

void empty_check::on_reconnected() {
    for (dead_node_check& each : dead_nodes_)
        each.deliveries().on_reconnected(clock::now());
    if (std::exchange(is_broker_away_, false))
        for (const work_queue& each : context_.queues)
            on_outage(each);
}

// --- retries that the broker holds back

void empty_check::on_outage(const work_queue& queue) {
    stats::awaited_tasks& awaited = outages_[queue.number].awaited;
    awaited.on_waiting(retries_[queue.number].due_by_attempt.size());
    awaited.on_outage(clock::now());
}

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
    outages_[retried.queue.value_or(0)].awaited.on_retried(clock::now());
    if (!std::exchange(is_watching_, true))
        wake();
}

void empty_check::on_delivery(std::size_t queue, const scheduling::task_facts& task) {
    if (context_.options.exit_when_empty)
        dead_nodes_[queue].deliveries().on_delivery(task, clock::now());
    if (task.has_waited)
        outages_[queue].awaited.on_returned();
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
        count == 1 ? "a task that failed is" : std::format("{} tasks that failed are", count);
    if (retries.hidden.is_overdue(clock::now())) {
        retries = {};
        context_.log.error(
            std::format("{} due for a retry, but did not return to the queue", subject),
            "to check the queues: rabbitmqctl list_queues name messages");
        has_lost_tasks_ = true;
        return true;
    }
    context_.log.warning_once(
        std::format("waiting: {} due for a retry, but '{}' was full or unavailable; the broker "
                    "tries again every three minutes",
                    subject, queue.name));
    return false;
}

bool empty_check::are_awaited_tasks_back(const work_queue& queue) {
    if (outages_[queue.number].awaited.conclude(clock::now()))
        return true;
    context_.log.warning_once(std::format(
        "waiting up to four minutes: tasks may have come due while '{}' was unavailable; the "
        "broker tries again every three minutes",
        queue.name));
    return false;
}

// --- whether tasks are left

/// A task moves from a retry queue to its work queue, so the work queues are checked after the
/// retry queues. They are also checked first: while one has tasks, the retry queues do not matter.
asio::awaitable<empty_check::finding> empty_check::check() {
    const auto may_be_moving = [](const work_queue& each) { return each.retries.may_be_moving(); };
    if (std::ranges::any_of(context_.queues, may_be_moving))
        co_return finding{};
    for (const step next : {step::work_queue, step::retry_queues, step::leases, step::dead_node,
                            step::proof, step::held_back}) {
        for (work_queue& each : context_.queues) {
            if (each.loss)
                continue;
            bool is_empty = false;
            try {
                is_empty = co_await finds_no_task(each, next);
            } catch (const error& fault) { // consumers and fetchers report their own errors
                if (fault.code() == reply_code::access_refused)
                    refusal_ = advise_on_check(each, fault);
                else if (is_away(fault))
                    on_outage(each);
            }
            if (!is_empty)
                co_return finding{.refusal = std::exchange(refusal_, std::nullopt)};
        }
    }
    co_return finding{.is_empty = true};
}

asio::awaitable<bool> empty_check::finds_no_task(work_queue& queue, step next) {
    dead_node_check& dead_node = dead_nodes_[queue.number];
    bool is_empty = false;
    if (next == step::retry_queues) {
        is_empty = co_await are_retry_queues_empty(queue);
    } else if (next == step::leases) {
        is_empty = co_await are_leases_empty(queue);
    } else if (next == step::dead_node) {
        const bool may_hold_tasks = co_await dead_node.may_hold_tasks();
        is_empty = !may_hold_tasks;
    } else if (next == step::held_back) {
        is_empty = are_retries_back(queue) && are_awaited_tasks_back(queue);
    } else {
        dead_node.deliveries().on_question();
        is_empty = co_await is_queue_empty(queue, next == step::proof);
        if (is_empty && context_.tasks.is_idle())
            dead_node.deliveries().on_answer();
    }
    co_return is_empty;
}

/// If the consumers use all the channels that the broker allows, the request is repeated with a
/// consumer's channel. The consumers are idle at this point.
asio::awaitable<void> empty_check::with_channel(std::function<asio::awaitable<void>()> request) {
    co_await request();
    if (context_.pool.control().lacks_channel())
        co_await context_.intake.lend_channel(request);
}

asio::awaitable<bool> empty_check::are_retry_queues_empty(work_queue& queue) {
    const std::uint64_t delivered = queue.delivery_count;
    std::optional<std::uint64_t> waiting;
    const std::function<asio::awaitable<void>()> count = [&]() -> asio::awaitable<void> {
        waiting = co_await queue.retries.count_waiting();
    };
    co_await with_channel(count);
    if (queue.delivery_count == delivered) // otherwise a counted task may be back already
        outages_[queue.number].awaited.on_waiting(waiting.value_or(0));
    co_return waiting == 0U;
}

/// True if this worker need not wait for a leased task. A lease marker does not show whether its
/// worker is alive, so a marker normally means waiting. The exception is another worker that runs a
/// leased task and is not shutting down: that worker will get any task that returns from a lease.
asio::awaitable<bool> empty_check::are_leases_empty(const work_queue& queue) {
    if (!queue.retries.may_have_marker_queue())
        co_return true;
    // While this worker is still deleting its leases, the markers may be its own.
    const bool is_withdrawing = context_.tasks.has_leases();
    queue_answer answer;
    const std::function<asio::awaitable<void>()> count = [&]() -> asio::awaitable<void> {
        try {
            answer = co_await context_.counter.survey(marker_queue_of(queue.name),
                                                      proof::without_consumers);
        } catch (const error&) { // the user lacks the permissions for leases
            answer = no_such_queue{};
        }
    };
    co_await with_channel(count);
    const auto* counts = std::get_if<queue_counts>(&answer);
    if (counts == nullptr || count_markers(*counts) == 0)
        co_return !std::holds_alternative<no_count>(answer);
    if (is_withdrawing)
        co_return false;
    const stats::queue_status sample = co_await dead_nodes_[queue.number].call_roll();
    const auto stays_with_lease = [](const worker_report& each) {
        return each.runs_leased_task() && each.not_ready.empty();
    };
    if (std::ranges::any_of(sample.workers, stays_with_lease))
        co_return true;
    context_.log.warning_once(
        std::format("the queue is empty; waiting, because {}",
                    std::ranges::none_of(sample.workers, &worker_report::runs_leased_task)
                        ? stats::describe_lost_lease(queue.name)
                        : "a worker with a long task is shutting down"));
    co_return false;
}

/// True if the queue's leader, with a majority, has found no task. The worker waits for such a
/// leader for as long as --reconnect allows.
asio::awaitable<bool> empty_check::is_proven_empty(const work_queue& queue) {
    const auto asked_at = clock::now();
    queue_answer answer;
    const std::function<asio::awaitable<void>()> ask = [&]() -> asio::awaitable<void> {
        answer = co_await context_.counter.survey(queue.name, proof::always);
    };
    co_await with_channel(ask);
    auto& unanswered_since = outages_[queue.number].unanswered_since;
    const auto* none = std::get_if<no_count>(&answer);
    if (none == nullptr || !context_.outages.is_connected() || !context_.tasks.is_idle() ||
        context_.pool.control().lacks_channel()) {
        unanswered_since.reset();
        const auto* counts = std::get_if<queue_counts>(&answer);
        co_return counts != nullptr && counts->ready == 0;
    }
    on_outage(queue);
    unanswered_since = unanswered_since.value_or(asked_at);
    const std::string problem =
        std::format("cannot know whether '{}' is empty: {}", queue.name, none->why);
    const auto limit = context_.options.shared.reconnect.value_or(reconnect_choice{}).at_most;
    if (limit && clock::now() - *unanswered_since >= *limit)
        refusal_ = advice{problem, "run the worker again when the queue is available",
                          exit_code::unavailable};
    else
        context_.log.warning_once(problem + "; still waiting");
    co_return false;
}

/// Asks for the message count on each consumer's own channel, where the count arrives after any
/// deliveries in transit. That count is no proof for a quorum queue: a leader that has lost its
/// majority repeats its last counts.
asio::awaitable<bool> empty_check::is_queue_empty(const work_queue& queue, bool needs_proof) {
    if (context_.outages.awaits_queue(queue.name)) {
        on_outage(queue);
        co_return false;
    }
    if (context_.tasks.is_handing_back() || context_.intake.is_lending())
        co_return false;
    const bool has_consumers = !context_.intake.consumers(queue.number).empty();
    if (needs_proof && (!has_consumers || queue.traits.may_be_quorum())) {
        if (!co_await is_proven_empty(queue))
            co_return false;
    } else if (!has_consumers) {
        const queue_counts counts = co_await context_.counter.read(queue.name);
        co_return counts.ready == 0;
    }
    for (const queue_consumer* each : context_.intake.consumers(queue.number)) {
        if (!each->is_open()) // the consumer may have returned a task to the queue
            co_return false;
        const queue_counts counts = co_await each->read_counts();
        // Zero counts may come from a missing leader or a busy one. is_proven_empty() finds out
        // which, and handles an outage. In both cases the queue does not count as empty this time.
        if (may_lack_leader(counts))
            co_await is_proven_empty(queue);
        if (counts.ready > 0 || may_lack_leader(counts))
            co_return false;
    }
    co_return true;
}

} // namespace taskwire::tools::worker
