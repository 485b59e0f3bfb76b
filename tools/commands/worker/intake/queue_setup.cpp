#include <commands/worker/intake/queue_setup.hpp>

#include <common/task_format/format.hpp>
#include <queues/broker/broker_facts.hpp>
#include <queues/broker/policy.hpp>
#include <queues/broker/queues.hpp>
#include <queues/broker/related_queues.hpp>

#include <algorithm>
#include <format>
#include <vector>

namespace taskwire::tools::worker {

namespace {

bool requires_failed_queue(const worker_options& options) {
    return options.shared.must_exist && options.runs_commands();
}

/// True if the queue with these arguments dead-letters to `failed_queue`. That failed queue can be
/// presumed to exist, because taskwire creates it before the work queue.
bool dead_letters_to(const table& arguments, const std::string& failed_queue) {
    const auto target = arguments.find("x-dead-letter-routing-key");
    return target && target->as_string() == failed_queue;
}

bool needs_write_permission(const worker_options& options) {
    const bool drops_failures = options.retries.at_end == scheduling::failure_action::drop &&
                                options.retries.attempt_limit() == 1U;
    return options.runs_commands() &&
           (!drops_failures || options.replies || !options.next_queue.empty());
}

/// True for a quorum queue that counts requeues, unless it is known to dead-letter a task at its
/// delivery limit. `found` and `kind` are what the broker has already answered.
asio::awaitable<bool> may_drop_requeued_task(connections& pool, const work_queue& queue,
                                             const worker_options& options, queue_inspection found,
                                             queue_kind kind) {
    const broker_facts facts = co_await broker_facts_of(pool.main());
    if (facts.has_free_requeue || kind == queue_kind::classic)
        co_return false;
    if (!found.traits.is_complete && found.obstacle.empty())
        found = co_await inspect(pool, queue, options, true);
    if (found.traits.is_complete && found.obstacle.empty())
        co_return found.traits.is_quorum && !found.arguments.find("x-dead-letter-exchange");
    // RabbitMQ 3 does not name the queue's type in its answer to read_queue_kind(). The type does
    // not matter there, because that version has no delivery limit by default.
    if (!facts.can_disable_delivery_limit)
        co_return false;
    if (kind == queue_kind::unknown)
        kind = co_await read_queue_kind(pool.main(), queue.name, pool.broker());
    co_return kind == queue_kind::other;
}

/// Returns advice if the user may not publish. Such a worker can only requeue a failed task and
/// exit. That repeats after each restart, until the queue's delivery limit drops the task.
asio::awaitable<std::optional<advice>> check_write_permission(connections& pool,
                                                              const work_queue& queue) {
    const std::string refusal = co_await pool.find_publish_refusal();
    if (refusal.empty())
        co_return std::nullopt;
    advice flaw = advise(reply_code::access_refused, refusal, queue.context);
    flaw.problem += std::format(
        ", so the worker could only requeue a failed task, until quorum queue '{}' drops it",
        queue.name);
    co_return flaw;
}

/// Returns advice if the worker cannot safely use this existing queue.
asio::awaitable<std::optional<advice>> find_flaw(connections& over, const work_queue& queue,
                                                 const worker_options& options,
                                                 const queue_inspection& found) {
    const client on = over.main();
    // A worker that fetches on demand may open no consumer at the start, so a missing read
    // permission would not show. The permission is therefore checked here.
    const bool must_be_readable = options.fetches_on_demand();
    queue_kind kind = queue_kind::unknown;
    if ((found.may_be_stream || must_be_readable) && !over.may_overflow())
        kind = co_await check_for_stream(on, queue.name, must_be_readable);
    if (kind == queue_kind::stream)
        co_return advice{
            std::format("'{}' is a stream, which would deliver every task to every worker",
                        queue.name),
            "tasks need a quorum or a classic queue", exit_code::configuration};
    if (needs_write_permission(options)) {
        const bool may_drop = co_await may_drop_requeued_task(over, queue, options, found, kind);
        std::optional<advice> flaw;
        if (may_drop)
            flaw = co_await check_write_permission(over, queue);
        if (flaw)
            co_return flaw;
    }
    if (!requires_failed_queue(options))
        co_return std::nullopt;
    if (co_await may_exist(on, queue.failed))
        co_return std::nullopt;
    co_return advice{
        std::format("queue '{}', for tasks that fail, does not exist", queue.failed),
        "remove --must-exist to have it created, or choose another with --failed-queue",
        exit_code::configuration};
}

/// True if `queue` is one of taskwire's retry or lease queues, and a worker on it could hide tasks.
/// Such a worker would put failed and delayed tasks into queues that are named after `queue`, where
/// no command counts them.
bool would_hide_tasks(const std::string& queue, const table& arguments,
                      const worker_options& options) {
    const std::string owner = owner_of(queue);
    const auto target = arguments.find("x-dead-letter-routing-key");
    if (!is_timer_queue(queue) || !target || target->as_string() != owner)
        return false;
    const auto is_its_time = [&queue](std::chrono::milliseconds time) {
        return queue.ends_with(std::format(".{}", time.count()));
    };
    return options.runs_commands() || std::ranges::any_of(delay_queue_times(), is_its_time);
}

} // namespace

bool depends_on_traits(const worker_options& options) {
    return options.fetches_on_demand() || options.batch_size || options.rate.interval.count() > 0 ||
           (options.runner() == runner_kind::stay_open && options.prefetch_count > options.jobs);
}

/// The inspection provokes refusals, whose text can contain the queue's name more than once. So any
/// name that is not ASCII may make the broker close the connection; see refusal_may_overflow.
asio::awaitable<queue_inspection> inspect(connections& over, const work_queue& queue,
                                          const worker_options& options, bool needs_all) {
    const request_risk risk = refusal_may_overflow(queue.name, over.control().broker())
                                  ? request_risk::always
                                  : request_risk::none;
    queue_inspection found = co_await inspect_queue(
        [&over, risk] { return over.open_side_channel(risk); },
        plan_work_queue(queue.name, options.shared.type, queue.failed), needs_all);
    // With --ordinary-queues, a queue that cannot be inspected is treated as a quorum queue. Its
    // real type stays unknown, but the precautions for a quorum queue do no harm to a classic
    // queue.
    if (options.assumes_ordinary_queues && !found.obstacle.empty() &&
        !found.traits.has_single_active_consumer)
        found.traits.is_complete = found.traits.is_quorum = true;
    co_return found;
}

asio::awaitable<setup_result> set_up(connections& over, work_queue& queue,
                                     const worker_options& options, reporter& say) {
    const client on = over.main();
    const broker_facts facts = co_await broker_facts_of(on);
    if (const std::string_view warning = dead_letter_warning(facts); !warning.empty())
        say.warning_once(warning);
    queue.retries.set_policy(safe_policy(queue.name, queue.context.vhost, facts));
    const std::vector<binding> bindings = bindings_of(options.shared);
    queue_inspection found{{.is_quorum = options.shared.type == queue_type::quorum}};
    const bool is_there = co_await may_exist(on, queue.name);
    if (is_there) {
        found = co_await inspect(over, queue, options,
                                 depends_on_traits(options) || over.may_overflow() ||
                                     is_timer_queue(queue.name));
        if (would_hide_tasks(queue.name, found.arguments, options))
            co_return advice{
                std::format("'{}' holds the waiting tasks of '{}', and a worker could hide them",
                            queue.name, owner_of(queue.name)),
                "taskwire move --retries runs retries now, and taskwire cancel takes tasks out",
                exit_code::configuration};
        auto flaw = co_await find_flaw(over, queue, options, found);
        if (flaw)
            co_return *flaw;
    } else if (!options.creates_queues()) {
        advice missing = missing_queue(queue.name);
        missing.remedy =
            options.shared.must_exist
                ? "remove --must-exist to have it created"
                : missing.remedy + "; with --exit-when-empty, add --create to create it";
        co_return missing;
    } else {
        co_await require_exchanges(on, bindings);
        co_await create_failed_queue(on, queue.failed);
        co_await create_work_queue(on, queue.name, options.shared.type, queue.failed);
        say.info(describe_new_queue(queue.name, queue.failed));
    }
    queue.has_failed_queue = !is_there || dead_letters_to(found.arguments, queue.failed) ||
                             requires_failed_queue(options);
    co_await bind_queue(on, queue.name, bindings);
    co_return found;
}

} // namespace taskwire::tools::worker
