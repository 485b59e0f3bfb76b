#pragma once

#include <string>
#include <string_view>

namespace taskwire::tools::producer {

/// Replaces the escapes of xargs in the STRING of --delimiter: \n, \t, \\ and the like, \0 and
/// other octal numbers, \xHH. Any other backslash is literal.
std::string unescape_delimiter(std::string_view text);

} // namespace taskwire::tools::producer
