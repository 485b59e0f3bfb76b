#pragma once

#include <string>
#include <string_view>

namespace taskwire::tools {

/// The line of a command's stderr that says why it has failed: its last_line(), with passwords
/// masked. Node.js, PHP, Ruby and Go print a fixed trailer after an uncaught error. If stderr ends
/// with such a trailer, this is the first line of that error instead.
std::string error_line(std::string_view text);

} // namespace taskwire::tools
