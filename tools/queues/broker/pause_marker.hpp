#pragma once

#include <queues/broker/control_channel.hpp>
#include <queues/broker/side_channel.hpp>

#include <string>

/// Whether a queue is paused, as the broker stores it; see pause_marker_of().
/// *Errors*: these throw taskwire::error.
namespace taskwire::tools {

/// If the queue is not paused, the broker logs the check as an error.
asio::awaitable<bool> read_pause(side_channel channel, std::string queue);

asio::awaitable<void> write_pause(control_channel& control, std::string queue, bool is_paused);

} // namespace taskwire::tools
