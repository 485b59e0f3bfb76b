#pragma once

#include <common/task_format/format.hpp>

#include <taskwire/client.hpp>

#include <string_view>

namespace taskwire::tools {

/// The facts of the broker to which `source` is connected. A reconnect can change them.
/// *Errors*: throws taskwire::error at once if there is no connection.
asio::awaitable<broker_facts> broker_facts_of(const client& source);

/// A warning for those who let tasks wait in retry or delay queues, if this broker is known to lose
/// them; otherwise "".
std::string_view dead_letter_warning(const broker_facts& facts);

} // namespace taskwire::tools
