#pragma once

#include <queues/broker/control_channel.hpp>

#include <string>

namespace taskwire::tools::admin {

/// True if nobody takes or adds tasks: the workers that answer are paused, there is no other
/// consumer, and the count is steady. False if the broker refuses a request.
/// *Errors*: throws taskwire::error if the broker cannot be reached.
asio::awaitable<bool> is_queue_idle(control_channel& control, std::string queue);

} // namespace taskwire::tools::admin
