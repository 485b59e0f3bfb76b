#pragma once

#include <scheduler/options.hpp>
#include <task_format/queue_plan.hpp>

#include <taskwire/client.hpp>

#include <optional>
#include <string>
#include <string_view>

namespace taskwire::tools {

/// One difference between a declaration and the existing queue.
struct queue_difference {
    std::string name;                      // of an argument, or "durable" or "auto_delete"
    std::optional<std::string> value = {}; // the queue's; empty if it has no such argument

    friend bool operator==(const queue_difference&, const queue_difference&) = default;
};

/// Parses the broker's refusal. Returns nothing for any other text, or one that was cut short.
/// Source: RabbitMQ, rabbit_misc.erl, equivalence_fail/4.
std::optional<queue_difference> parse_difference(std::string_view refusal);

/// Finds out the traits of an existing queue. AMQP cannot ask for them, but a declaration that
/// differs from the queue is refused with the first difference. So this starts with `expected`, and
/// corrects it until the broker agrees. The broker logs each refusal as an error.
///
/// Traits that it cannot see, for example without the configure permission, are false. Unless
/// `needs_all`, it stops once it knows whether the queue is deleted when unused.
/// *Errors*: throws taskwire::error if the queue is unavailable or the connection is lost.
asio::awaitable<scheduling::queue_traits> inspect_queue(client on, planned_queue expected,
                                                        bool needs_all);

} // namespace taskwire::tools
