#include <commands/topology/audit.hpp>

#include <commands/topology/definitions.hpp>
#include <commands/topology/policy_audit.hpp>
#include <common/task_format/format.hpp>
#include <common/units/duration.hpp>
#include <queues/broker/related_queues.hpp>
#include <queues/broker/schedule_queue.hpp>
#include <queues/browse/unknown_outcome.hpp>
#include <queues/stats/vhost_listing.hpp>

#include <asio/steady_timer.hpp>

#include <algorithm>
#include <format>
#include <optional>
#include <utility>

namespace taskwire::tools::topology {

namespace {

/// The message for a queue that reports no tasks, but that the user may not read. Without a
/// basic.get, a count of zero does not prove that the queue is empty.
std::string doubt(const std::string& queue) {
    return std::format("cannot check whether '{}' holds tasks: no permission to read it", queue);
}

std::vector<retry_priority> priorities_of(const topology_options& options) {
    if (options.has_priorities)
        return {retry_priority::normal, retry_priority::high};
    return {retry_priority::normal};
}

std::vector<limit_queues> limits_of(const topology_options& options) {
    std::vector<limit_queues> result;
    for (const work_queue_names& each : options.queues) {
        const std::string& name = options.limit_name.empty() ? each.work : options.limit_name;
        if (options.shared_jobs)
            result.push_back(plan_limit_queues(name, false));
        if (options.shared_rate)
            result.push_back(plan_limit_queues(name, true));
        if (!options.limit_name.empty())
            break;
    }
    return result;
}

} // namespace

audit::audit(admin::session& session, const topology_options& options)
    : session_(session),
      options_(options),
      say_(session.log()),
      context_(session.context(options.queues.front().work)) {
    if (auto address = management::resolve_api(options.api_url, session.broker()))
        api_.emplace(session.pool(), std::move(*address));
}

asio::awaitable<int> audit::work() {
    try {
        co_await inspect();
    } catch (const error& fault) {
        status_ = session_.fail(advise(fault, context_));
    } catch (const management::api_error& fault) {
        status_ = session_.fail(fault.reason());
    }
    co_return status_;
}

asio::awaitable<void> audit::inspect() {
    client_ = co_await session_.pool().open_main();
    if (options_.what == action::prune) {
        for (const work_queue_names& each : options_.queues)
            co_await prune(each.work);
        co_return;
    }
    const std::vector<planned_queue> planned = co_await plan();
    switch (options_.what) {
    case action::print_commands:
        text_ = render_commands(planned, {context_.vhost, context_.user, options_.queues,
                                          bindings_of(options_.shared), limits_of(options_)});
        break;
    case action::print_definitions:
        text_ = render_definitions(planned, context_.vhost, bindings_of(options_.shared));
        break;
    case action::compare:
    case action::prune:
        co_await compare(planned);
        break;
    }
}

asio::awaitable<std::vector<planned_queue>> audit::plan() {
    const broker_facts facts = co_await broker_facts_of(client_);
    std::vector<planned_queue> result;
    const auto times = retry_queue_times(options_.retries.times);
    const auto add = [&result](planned_queue next) {
        if (std::ranges::count(result, next.name(), &planned_queue::name) == 0)
            result.push_back(std::move(next));
    };
    for (const auto& [work, failed] : options_.queues) {
        add(plan_work_queue(work, options_.shared.type, failed));
        add(plan_failed_queue(failed, facts));
        for (const retry_priority priority : priorities_of(options_))
            std::ranges::for_each(plan_retry_queues(work, times, priority), add);
    }
    for (const limit_queues& each : limits_of(options_))
        std::ranges::for_each(each.all(), add);
    for (const work_queue_names& each : options_.queues)
        if (co_await includes_schedule(each.work, facts))
            add(plan_schedule_queue(each.work, facts));
    co_return result;
}

/// True if the plan includes the queue that holds the schedule's state. Without --schedule, a
/// comparison includes that queue only if it exists with taskwire's arguments. A missing
/// permission, or an unrelated queue of that name, is then no error.
asio::awaitable<bool> audit::includes_schedule(std::string queue, broker_facts facts) {
    if (options_.has_schedule || options_.what != action::compare)
        co_return options_.has_schedule;
    try {
        const std::string name = schedule_queue_of(queue);
        const auto ready = co_await count_ready(client_, name);
        if (!ready)
            co_return false;
        const std::string difference = co_await declare_schedule_queue(client_, queue, facts);
        const bool is_ours = difference.empty();
        co_return is_ours;
    } catch (const error& fault) {
        if (fault.code() != reply_code::access_refused)
            throw;
    }
    co_return false;
}

asio::awaitable<void> audit::compare(std::vector<planned_queue> planned) {
    std::size_t width = 0;
    for (const planned_queue& each : planned)
        width = std::max(width, each.name().size());
    for (const planned_queue& each : planned) {
        const std::string state = co_await state_of(each);
        text_ += std::format("{:<{}}  {}\n", each.name(), width, state);
    }
    co_await show_bindings(width);
    co_await check_policies(planned);
}

/// Compares an existing queue with its plan by declaring it. The declaration never changes the
/// queue, but if the arguments differ, the broker's refusal names the first difference. Declaring
/// needs the configure permission.
asio::awaitable<std::string> audit::state_of(planned_queue queue) {
    std::optional<std::uint32_t> ready;
    try {
        ready = co_await count_ready(client_, queue.name());
        if (!ready)
            co_return "missing; it is created when it is needed";
        has_first_queue_ = has_first_queue_ || queue.name() == options_.queues.front().work;
        const std::string difference = co_await declare(client_, queue);
        if (difference.empty())
            co_return "as planned";
        const bool is_former = co_await is_as_before(queue);
        if (is_former)
            co_return "as earlier releases planned it";
        status_ = to_int(exit_code::failed_tasks);
        co_return "differs: " + difference;
    } catch (const error& fault) {
        if (fault.code() != reply_code::access_refused || (!ready && !api_))
            throw;
    }
    co_return std::format("{}; comparing it needs the configure permission",
                          ready ? "exists" : "unknown");
}

asio::awaitable<void> audit::check_policies(std::vector<planned_queue> planned) {
    if (!api_) {
        say_.info("policies were not checked, and some can delete tasks; --api-url checks them");
        co_return;
    }
    management::api& api = *api_;
    vhost_facts vhost;
    vhost.name = context_.vhost;
    vhost.queues = co_await api.queues();
    const std::string& queue = planned.front().name();
    if (has_first_queue_ &&
        std::ranges::count(vhost.queues, queue, &management::queue_info::name) == 0)
        throw api.other_broker(queue);
    vhost.policies = co_await api.policies();
    vhost.queue_limit = co_await api.queue_limit();
    const policy_report report = audit_policies(options_, planned, vhost);
    text_ += report.text;
    if (report.finding_count > 0)
        status_ = to_int(exit_code::failed_tasks);
}

/// Checks only that the exchanges exist, because AMQP cannot test for a binding without creating
/// it.
asio::awaitable<void> audit::show_bindings(std::size_t width) {
    const std::vector<binding> bindings = bindings_of(options_.shared);
    for (const binding& each : bindings) {
        const bool is_there = co_await exchange_may_exist(client_, each.exchange);
        if (!is_there)
            status_ = to_int(exit_code::failed_tasks);
        text_ += std::format("{:<{}}  from exchange '{}' with key '{}': {}\n",
                             options_.queues.front().work, width, each.exchange, each.key,
                             is_there ? "bound when a worker starts" : "the exchange is missing");
    }
    if (!bindings.empty())
        say_.info("to see the bindings that exist: rabbitmqctl list_bindings " +
                  vhost_option(context_.vhost));
}

asio::awaitable<bool> audit::is_as_before(planned_queue which) {
    const std::optional<planned_queue> former = which.former();
    if (!former)
        co_return false;
    const std::string difference = co_await declare(client_, *former);
    const bool is_same = difference.empty();
    co_return is_same;
}

asio::awaitable<void> audit::prune(std::string queue) {
    const std::vector<rung> unused = co_await find_unused(queue);
    for (const rung& each : unused)
        say_.info(std::format("'{}' is not in use; tasks in it: {}", each.name, each.tasks));
    if (unused.empty()) {
        say_.info(std::format("'{}' has no unused retry queues", queue));
        co_return;
    }
    if (!options_.is_confirmed) {
        say_.info("nothing was deleted; stop all producers and workers, then add --yes");
        co_return;
    }
    std::string obstacle = co_await find_obstacle(queue, unused);
    if (obstacle.empty()) {
        say_.info(std::format("checking again in {}", spell_duration(options_.settle_time)));
        asio::steady_timer pause(session_.executor(), options_.settle_time);
        co_await pause.async_wait(asio::use_awaitable);
        obstacle = co_await find_obstacle(queue, unused);
    }
    if (!obstacle.empty()) {
        status_ = session_.fail({"nothing was deleted: " + obstacle, "", exit_code::temporary});
        co_return;
    }
    try {
        for (const rung& each : unused) {
            co_await client_.request(spec::queue::delete_{.queue = each.name});
            say_.info(std::format("deleted '{}'", each.name));
        }
    } catch (const error& fault) {
        status_ = session_.fail(
            advise_on_change(fault, context_, "run the command again to see what is left"));
    }
}

/// Returns the existing retry queues that the current options do not use. Without the management
/// API, queues cannot be listed, so this asks for the queue of each delay that may have been used.
asio::awaitable<std::vector<audit::rung>> audit::find_unused(std::string queue) {
    std::vector<rung> result;
    std::vector<std::string> names;
    if (api_) {
        const std::vector<std::string> prefixes(1, queue + ".retry.");
        const auto listing = co_await stats::vhost_listing::read(*api_, prefixes);
        std::ranges::copy(listing.timer_queues_of(queue), std::back_inserter(names));
    } else {
        auto delays = with_round_delays(options_.former_delays);
        delays.append_range(options_.retries.times);
        for (const auto time : with_delay_queue_times(delays))
            for (const retry_priority priority : priorities_of(options_))
                names.push_back(retry_queue_name(queue, time, priority));
    }
    for (const auto time : retry_queue_times(options_.retries.times)) {
        std::erase(names, retry_queue_name(queue, time));
        std::erase(names, retry_queue_name(queue, time, retry_priority::high));
    }
    for (std::string& name : names) {
        const queue_answer answer = co_await survey(control_, name);
        if (const auto* counts = std::get_if<queue_counts>(&answer))
            result.push_back({std::move(name), std::to_string(counts->ready)});
        else if (const auto* none = std::get_if<no_count>(&answer))
            result.push_back({std::move(name), "unknown, because " + none->why});
    }
    co_return result;
}

/// Returns why deleting the `unused` retry queues could lose a task; "" if it cannot. RabbitMQ has
/// no delete-if-empty for quorum queues, and does not count tasks that are due but that QUEUE has
/// not accepted. If QUEUE exists and has room, those tasks have reached it by now.
asio::awaitable<std::string> audit::find_obstacle(std::string queue, std::vector<rung> unused) {
    const queue_answer work = co_await survey(control_, queue);
    if (std::holds_alternative<no_such_queue>(work))
        co_return std::format("queue '{}' does not exist, and tasks may be waiting to return to it",
                              queue);
    if (const auto* none = std::get_if<no_count>(&work))
        co_return none->why;
    const auto counts = std::get<queue_counts>(work);
    if (counts.consumers > 0)
        co_return std::format("'{}' has consumers", queue);
    if (counts.ready > 0)
        co_return std::format("'{}' holds tasks and may be full; process them first", queue);
    if (!counts.is_proven)
        co_return doubt(queue);
    for (const rung& each : unused) {
        std::string obstacle = co_await find_tasks(each.name);
        if (!obstacle.empty())
            co_return obstacle;
    }
    co_return std::string{};
}

/// Returns why the retry queue may hold tasks; "" if it is certainly empty or does not exist.
asio::awaitable<std::string> audit::find_tasks(std::string name) {
    const queue_answer answer = co_await survey(control_, name);
    if (const auto* none = std::get_if<no_count>(&answer))
        co_return none->why;
    const auto* counts = std::get_if<queue_counts>(&answer);
    if (counts != nullptr && counts->ready > 0)
        co_return std::format("tasks are waiting in '{}'", name);
    co_return counts == nullptr || counts->is_proven ? std::string{} : doubt(name);
}

} // namespace taskwire::tools::topology
