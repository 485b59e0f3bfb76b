#pragma once

#include <string_view>

namespace taskwire::tools {

/// True if the last line of some output is unfinished and has a carriage return, as a progress
/// display does.
inline bool ends_in_redrawn_line(std::string_view output) {
    return output.find('\r', output.rfind('\n') + 1) != std::string_view::npos;
}

} // namespace taskwire::tools
