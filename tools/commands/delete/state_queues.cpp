#include <commands/delete/state_queues.hpp>

#include <common/task_format/format.hpp>
#include <common/task_format/limit_queues.hpp>
#include <queues/broker/queue_stats.hpp>
#include <queues/broker/schedule_queue.hpp>

#include <set>

namespace taskwire::tools::admin {

namespace {

/// True if `fault` means that the queue is missing, or that the user may not configure it.
bool is_out_of_reach(const error& fault, const std::string& queue, const control_channel& control) {
    return (is_channel_error(fault) && !is_away(fault)) ||
           (fault.code() == reply_code::internal_error &&
            refusal_may_overflow(queue, control.broker()));
}

asio::awaitable<bool> has_schedule_queue(control_channel& control,
                                         const stats::queue_status& status) {
    const std::string name = schedule_queue_of(status.queue);
    if (name.size() > short_string_size_max)
        co_return false;
    try {
        const side_channel channel(control);
        co_await read_queue_counts(channel, name);
        const broker_facts facts = co_await control.facts();
        const std::string difference =
            co_await declare_schedule_queue(control, status.queue, facts);
        const bool is_ours = difference.empty();
        co_return is_ours;
    } catch (const error& fault) {
        if (!is_out_of_reach(fault, name, control))
            throw;
    }
    co_return false;
}

/// Adds the queues of a shared limit to `out`, or notes that the limit is in use if one of them has
/// a consumer. This check also detects workers that have no roll call, or that serve other queues.
asio::awaitable<void> find_limit(control_channel& control, limit_queues limit,
                                 const std::set<std::string>& candidates, state_queues& out) {
    const side_channel channel(control);
    const std::vector<planned_queue> planned = limit.all();
    std::vector<std::string> found;
    for (const planned_queue& each : planned) {
        if (!candidates.contains(each.name()))
            continue;
        try {
            const queue_counts counts = co_await read_queue_counts(channel, each.name());
            const std::string difference = co_await declare(control, each);
            if (!difference.empty())
                continue;
            if (counts.consumers > 0) {
                out.limits_in_use.push_back(limit.permits.name());
                co_return;
            }
            found.push_back(each.name());
        } catch (const error& fault) {
            if (!is_out_of_reach(fault, each.name(), control))
                throw;
        }
    }
    out.limit_queue_names.insert(out.limit_queue_names.end(), found.begin(), found.end());
}

std::vector<limit_queues> limits_named(const std::string& queue) {
    try {
        return {plan_limit_queues(queue, false), plan_limit_queues(queue, true)};
    } catch (const queue_name_error&) { // the queue's name is too long for a shared limit
        return {};
    }
}

} // namespace

asio::awaitable<state_queues> find_state_queues(stats::status_reader& reader,
                                                const stats::queue_status& status) {
    state_queues result;
    if (status.problem && status.state != stats::queue_state::missing)
        co_return result;
    const std::vector<limit_queues> limits = limits_named(status.queue);
    std::set<std::string> candidates{schedule_queue_of(status.queue)};
    for (const limit_queues& limit : limits)
        for (const planned_queue& each : limit.all())
            candidates.insert(each.name());
    candidates = co_await reader.drop_missing(candidates);
    if (candidates.contains(schedule_queue_of(status.queue)))
        result.has_schedule = co_await has_schedule_queue(reader.connection(), status);
    for (const limit_queues& each : limits)
        co_await find_limit(reader.connection(), each, candidates, result);
    co_return result;
}

} // namespace taskwire::tools::admin
