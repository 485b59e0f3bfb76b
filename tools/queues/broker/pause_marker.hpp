#pragma once

#include <queues/broker/control_channel.hpp>
#include <queues/broker/side_channel.hpp>

#include <string>

/// Reads and writes the exchange that marks a queue as paused; see pause_marker_of().
/// *Errors*: both functions throw taskwire::error.
namespace taskwire::tools {

/// True if `queue` is paused. For a queue that is not paused, the broker logs a "not found" error.
asio::awaitable<bool> read_pause(side_channel channel, std::string queue);

asio::awaitable<void> write_pause(control_channel& control, std::string queue, bool is_paused);

} // namespace taskwire::tools
