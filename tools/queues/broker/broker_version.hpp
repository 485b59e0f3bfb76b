#pragma once

#include <common/task_format/format.hpp>

#include <taskwire/table.hpp>

#include <string_view>

namespace taskwire::tools {

/// From this version on, a quorum queue returns the deliveries of a dead node only after
/// `consumer_disconnected_timeout`, a minute by default. Source: RabbitMQ 4.3.5, rabbit_fifo.erl.
inline constexpr broker_version keeps_dead_nodes_deliveries{4, 3, 0};

/// A warning for those who let tasks wait in retry or delay queues, if this broker is known to lose
/// them; otherwise "".
std::string_view dead_letter_warning(table_view server_properties);

} // namespace taskwire::tools
