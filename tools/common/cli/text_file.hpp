#pragma once

#include <cstddef>
#include <string>

namespace taskwire::tools {

/// Returns the content of a small text file, with line endings converted to \n and without a UTF-8
/// byte order mark. `option` names the file in messages.
/// *Errors*: throws usage_error, also if it has UTF-16's byte order mark or a NUL byte.
std::string read_text_file(const char* option, const std::string& path,
                           std::size_t size_max = std::size_t{1} << 20U);

/// The content of a pipe, which is read once and then remembered; "" for any other file.
/// *Errors*: as above, and if the pipe is empty. *Thread safety*: none.
std::string read_if_pipe(const char* option, const std::string& path);

} // namespace taskwire::tools
