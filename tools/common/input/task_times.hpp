#pragma once

#include <common/task_format/format.hpp>

#include <chrono>
#include <expected>
#include <string>
#include <string_view>

/// Parses a task's time to live and earliest start, from an option or from a field of a JSON line.
/// *Errors*: each parser returns what is wrong.
namespace taskwire::tools {

std::expected<std::chrono::milliseconds, std::string> parse_ttl(std::string_view text);
std::expected<std::chrono::system_clock::time_point, std::string>
parse_begin(const std::string& text);

/// Returns why tasks with these defaults cannot be delayed, or "" if they can. `name` is what the
/// message calls the delay, such as "--delay".
std::string fault_of_delay(const task_defaults& defaults, std::string_view name);

} // namespace taskwire::tools
