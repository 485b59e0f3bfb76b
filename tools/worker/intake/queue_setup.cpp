#include <worker/intake/queue_setup.hpp>

#include <broker/broker_version.hpp>
#include <broker/queue_traits.hpp>
#include <broker/queues.hpp>
#include <task_format/queue_plan.hpp>

#include <fmt/format.h>

#include <vector>

namespace taskwire::tools::worker {

namespace {

/// Of a queue that exists.
asio::awaitable<std::optional<advice>> find_flaw(client on, const work_queue& queue,
                                                 const worker_options& options) {
    // With several queues, no consumer shows at the start whether the user may read this one.
    const auto is_log = co_await is_stream(on, queue.name, options.queues.size() > 1);
    if (is_log.value_or(false))
        co_return advice{
            fmt::format("'{}' is a stream, which would deliver every task to every worker",
                        queue.name),
            "tasks need a quorum or a classic queue", exit_code::configuration};
    if (!options.shared.must_exist || !options.runs_commands())
        co_return std::nullopt;
    const bool has_failed_queue = co_await may_exist(on, queue.failed);
    if (has_failed_queue)
        co_return std::nullopt;
    co_return advice{
        fmt::format("queue '{}', for tasks that fail, does not exist", queue.failed),
        "remove --must-exist to have it created, or choose another with --failed-queue",
        exit_code::configuration};
}

} // namespace

asio::awaitable<setup_result> set_up(client on, const work_queue& queue,
                                     const worker_options& options, reporter& say) {
    const table server = co_await on.server_properties();
    if (const std::string_view warning = dead_letter_warning(server); !warning.empty())
        say.warning_once(warning);
    const std::vector<binding> bindings = bindings_of(options.shared);
    scheduling::queue_traits traits;
    const bool is_there = co_await may_exist(on, queue.name);
    if (is_there) {
        auto flaw = co_await find_flaw(on, queue, options);
        if (flaw)
            co_return *flaw;
        const bool is_plain =
            options.queues.size() == 1 && !options.batch_size && options.rate.interval.count() == 0;
        const planned_queue expected =
            plan_work_queue(queue.name, options.shared.type, queue.failed);
        traits = co_await inspect_queue(on, expected, !is_plain);
    } else if (options.shared.must_exist) {
        co_return advice{fmt::format("queue '{}' does not exist", queue.name),
                         "remove --must-exist to have it created", exit_code::configuration};
    } else {
        co_await require_exchanges(on, bindings);
        co_await create_failed_queue(on, queue.failed);
        co_await create_work_queue(on, queue.name, options.shared.type, queue.failed);
        say.info(fmt::format("created queue '{}', and '{}' for tasks that fail", queue.name,
                             queue.failed));
    }
    co_await bind_queue(on, queue.name, bindings);
    co_return traits;
}

} // namespace taskwire::tools::worker
