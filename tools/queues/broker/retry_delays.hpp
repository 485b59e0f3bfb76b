#pragma once

#include <common/task_format/retry_delays.hpp>

#include <string>

namespace taskwire::tools {

/// Parses `1s,10s,1h`, `1s,1m*` whose last one repeats, or `none`.
/// *Errors*: returns what is wrong, "" if nothing is; `out` is then assigned.
std::string parse_retry_delays(const std::string& text, retry_delays& out);

/// The same value in the form that parse_retry_delays takes.
std::string spell_retry_delays(const retry_delays& delays);

} // namespace taskwire::tools
