#pragma once

#include <queues/broker/queues.hpp>

namespace taskwire::tools {

/// Declares the queue of plan_schedule_queue(). Returns "" on success. If a queue of that name
/// exists with other arguments, returns the broker's text about the difference. `Connection` is a
/// client or a control channel.
/// *Lifetimes*: `connection` must outlive the coroutine. *Errors*: throws taskwire::error.
template <class Connection>
asio::awaitable<std::string> declare_schedule_queue(Connection& connection, std::string queue,
                                                    broker_facts facts) {
    const planned_queue current = plan_schedule_queue(queue, facts);
    const planned_queue before_upgrade =
        plan_schedule_queue(queue, {.can_disable_delivery_limit = false});
    std::string difference = co_await declare(connection, current);
    if (!difference.empty())
        difference = co_await declare(connection, before_upgrade);
    co_return difference;
}

} // namespace taskwire::tools
