#pragma once

#include <string>
#include <string_view>

namespace taskwire::tools {

/// The name of the local time zone if its rules cannot be found, otherwise "". The C library would
/// use UTC in its place without an error. *Source*: tzset(3).
std::string missing_time_zone();

/// The installed zone that has this name in any letter case, or "". UTC is always found.
std::string find_time_zone(std::string_view name);

} // namespace taskwire::tools
