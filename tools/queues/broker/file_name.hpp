#pragma once

#include <cstddef>
#include <string>
#include <string_view>

namespace taskwire::tools {

/// A task's id as the name of a file. The sender chose the id, so it may be `../x`, `-rf` or longer
/// than a name. Letters, digits, `_`, and `.` and `-` but at the front stay; every other byte
/// becomes %XX. Different ids have different names, and a suffix of 54 bytes has room.
std::string file_name_of(std::string_view id);

inline constexpr std::size_t output_tag_size_max = 8;

/// The tag in front of a task's lines of output: the end of its file name.
std::string output_tag_of(std::string_view id);

} // namespace taskwire::tools
