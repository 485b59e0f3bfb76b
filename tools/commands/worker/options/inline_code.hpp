#pragma once

#include <cstddef>
#include <string>
#include <vector>

namespace taskwire::tools::worker {

/// The arguments that a program other than a local shell runs as code.
struct inline_code {
    std::string program;
    std::vector<std::size_t> positions;
    bool is_remote = false; // ssh joins them into one line for the remote shell
};

/// Knows the one-liners of the common interpreters, awk's program and ssh's command, also behind a
/// wrapper such as `sudo`. For any other command, `positions` is empty.
inline_code find_inline_code(const std::vector<std::string>& argv);

} // namespace taskwire::tools::worker
