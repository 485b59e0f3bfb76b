#pragma once

#include <task_format/format.hpp>

#include <taskwire/table.hpp>

#include <string_view>

namespace taskwire::tools {

/// A warning for those who let tasks wait in retry or delay queues, if this broker is known to lose
/// them; otherwise "".
std::string_view dead_letter_warning(table_view server_properties);

} // namespace taskwire::tools
