#pragma once

#include <cstddef>
#include <string>

namespace taskwire::tools {

/// The content of a small text file, however an editor has saved it: its lines end by \n, and the
/// mark that some put before UTF-8 is gone. `option` names the file in messages.
/// *Errors*: throws usage_error, also if it has UTF-16's byte order mark or a NUL byte.
std::string read_text_file(const char* option, const std::string& path,
                           std::size_t size_max = std::size_t{1} << 20U);

/// The content of a pipe, which is read once and then remembered; "" for any other file.
/// *Errors*: as above, and if the pipe is empty. *Thread safety*: none.
std::string read_if_pipe(const char* option, const std::string& path);

} // namespace taskwire::tools
