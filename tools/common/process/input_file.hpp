#pragma once

#include <common/io/unique_fd.hpp>

#include <string_view>

namespace taskwire::tools {

/// Makes a file without a name for a command to read: `content`, then `end`. It is better than a
/// pipe for stdin: the reader may seek in it or ignore it, and the writer never blocks or gets
/// SIGPIPE. It is in memory, and nobody can change it; where the system forbids that, it is in a
/// temporary folder. Errors: an empty descriptor, with errno set by memfd_create.
unique_fd make_input_file(const char* name, std::string_view content, std::string_view end = {});

} // namespace taskwire::tools
