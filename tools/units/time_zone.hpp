#pragma once

#include <string>

namespace taskwire::tools {

/// The name of the local time zone if its rules cannot be found, otherwise "". The C library would
/// use UTC in its place without an error. *Source*: tzset(3).
std::string missing_time_zone();

} // namespace taskwire::tools
