#pragma once

#include <task_format/broker_version.hpp>

#include <taskwire/table.hpp>

#include <string_view>

namespace taskwire::tools {

/// Reads `version` of the server's properties, `4.0.5` or `4.3.0-rc.1`.
broker_version version_of(table_view server_properties);

/// A warning for those who let tasks wait in retry or delay queues, if this broker is known to lose
/// them; otherwise "".
std::string_view dead_letter_warning(table_view server_properties);

} // namespace taskwire::tools
