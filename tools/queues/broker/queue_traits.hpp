#pragma once

#include <common/task_format/format.hpp>
#include <common/task_format/queue_traits.hpp>
#include <queues/broker/errors.hpp>
#include <queues/broker/side_channel.hpp>

#include <functional>
#include <optional>
#include <string>
#include <string_view>

namespace taskwire::tools {

struct queue_inspection {
    queue_traits traits = {};
    table arguments = {}; // empty unless the traits are complete
    bool may_be_stream = true;
    std::string obstacle = {}; // why the traits are incomplete; "" if the search just stopped early
};

/// Finds out the traits of an existing queue. AMQP cannot ask for them, but a declaration that
/// differs from the queue is refused with the first difference. So this function first declares
/// `expected`. With `needs_all`, it then corrects the declaration and repeats it until the broker
/// accepts it. The broker logs each refusal as an error.
///
/// `open_channel` provides the channel for each declaration; see refusal_may_overflow.
/// *Errors*: throws taskwire::error if the queue is unavailable or the connection is lost.
asio::awaitable<queue_inspection>
inspect_queue(std::function<asio::awaitable<side_channel>()> open_channel, planned_queue expected,
              bool needs_all);
/// Finds out all traits, and sends the declarations over the control channel.
asio::awaitable<queue_inspection> inspect_queue(control_channel& control, planned_queue expected);

} // namespace taskwire::tools
