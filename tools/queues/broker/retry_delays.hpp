#pragma once

#include <common/task_format/retry_delays.hpp>

#include <expected>
#include <string>

namespace taskwire::tools {

/// Parses `1s,10s,1h`, `1s,1m*` whose last one repeats, or `none`.
/// *Errors*: returns what is wrong.
std::expected<retry_delays, std::string> parse_retry_delays(const std::string& text);

/// The same value in the form that parse_retry_delays takes.
std::string spell_retry_delays(const retry_delays& delays);

} // namespace taskwire::tools
