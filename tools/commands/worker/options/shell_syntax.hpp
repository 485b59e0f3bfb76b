#pragma once

#include <string>
#include <string_view>

/// As much of the shell's syntax as the checks of a command need.
namespace taskwire::tools::worker {

/// A shell line with `_` for each character that is quoted, escaped or in a comment. It ends
/// at a here-document.
std::string shell_syntax_of(std::string_view line);

/// True if a line only prepares the shell, by cd, export, set, umask, `.` and assignments.
bool is_only_setup(std::string_view line);

} // namespace taskwire::tools::worker
