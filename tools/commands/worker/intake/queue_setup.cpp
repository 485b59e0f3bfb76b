#include <commands/worker/intake/queue_setup.hpp>

#include <common/task_format/format.hpp>
#include <queues/broker/broker_facts.hpp>
#include <queues/broker/policy.hpp>
#include <queues/broker/queues.hpp>
#include <queues/broker/related_queues.hpp>

#include <fmt/format.h>

#include <algorithm>
#include <vector>

namespace taskwire::tools::worker {

namespace {

bool requires_failed_queue(const worker_options& options) {
    return options.shared.must_exist && options.runs_commands();
}

/// The tools create a failed queue before the work queue that names it.
bool dead_letters_to(const table& arguments, const std::string& failed_queue) {
    const auto target = arguments.find("x-dead-letter-routing-key");
    return target && target->as_string() == failed_queue;
}

/// Of a queue that exists.
asio::awaitable<std::optional<advice>> find_flaw(connections& over, const work_queue& queue,
                                                 const worker_options& options,
                                                 bool may_be_stream) {
    const client on = over.main();
    // With several queues, no consumer shows at the start whether the user may read this one.
    const bool must_be_readable = options.fetches_on_demand();
    std::optional<bool> is_log;
    if ((may_be_stream || must_be_readable) && !over.may_overflow())
        is_log = co_await is_stream(on, queue.name, must_be_readable);
    if (is_log.value_or(false))
        co_return advice{
            fmt::format("'{}' is a stream, which would deliver every task to every worker",
                        queue.name),
            "tasks need a quorum or a classic queue", exit_code::configuration};
    if (!requires_failed_queue(options))
        co_return std::nullopt;
    const bool has_failed_queue = co_await may_exist(on, queue.failed);
    if (has_failed_queue)
        co_return std::nullopt;
    co_return advice{
        fmt::format("queue '{}', for tasks that fail, does not exist", queue.failed),
        "remove --must-exist to have it created, or choose another with --failed-queue",
        exit_code::configuration};
}

/// A worker on one of our retry or lease queues would put failed and delayed tasks into queues
/// named after that one, where no command counts them.
bool would_hide_tasks(const std::string& queue, const table& arguments,
                      const worker_options& options) {
    const std::string owner = owner_of(queue);
    const auto target = arguments.find("x-dead-letter-routing-key");
    if (!is_timer_queue(queue) || !target || target->as_string() != owner)
        return false;
    const auto is_its_time = [&queue](std::chrono::milliseconds time) {
        return queue.ends_with(fmt::format(".{}", time.count()));
    };
    return options.runs_commands() || std::ranges::any_of(delay_queue_times(), is_its_time);
}

} // namespace

bool depends_on_traits(const worker_options& options) {
    return options.fetches_on_demand() || options.batch_size || options.rate.interval.count() > 0 ||
           (options.runner() == runner_kind::stay_open && options.prefetch_count > options.jobs);
}

/// These refusals can repeat the queue's name, so any name that is not ASCII is a risk.
asio::awaitable<queue_inspection> inspect(connections& over, const work_queue& queue,
                                          const worker_options& options, bool needs_all) {
    const request_risk risk = refusal_may_overflow(queue.name, over.control().broker())
                                  ? request_risk::always
                                  : request_risk::none;
    auto inspection =
        inspect_queue([&over, risk] { return over.open_side_channel(risk); },
                      plan_work_queue(queue.name, options.shared.type, queue.failed), needs_all);
    queue_inspection found = co_await std::move(inspection);
    // The type stays unknown, and the precautions for a quorum queue do a classic one no harm.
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
                fmt::format("'{}' holds the waiting tasks of '{}', and a worker could hide them",
                            queue.name, owner_of(queue.name)),
                "taskwire move --retries runs retries now, and taskwire cancel takes tasks out",
                exit_code::configuration};
        auto flaw = co_await find_flaw(over, queue, options, found.may_be_stream);
        if (flaw)
            co_return *flaw;
    } else if (options.shared.must_exist) {
        co_return advice{fmt::format("queue '{}' does not exist", queue.name),
                         "remove --must-exist to have it created", exit_code::configuration};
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
