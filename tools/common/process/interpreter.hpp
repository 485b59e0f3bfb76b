#pragma once

#include <string>

namespace taskwire::tools {

/// What the system needs to run the file at `path`: the program of its #! line, or the loader that
/// a binary names; "" if neither is there. If that is missing, exec says that the file is.
std::string interpreter_of(const std::string& path);

} // namespace taskwire::tools
