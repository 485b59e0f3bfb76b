#pragma once

#include <common/cli/option.hpp>

#include <span>
#include <string>
#include <vector>

namespace taskwire::tools {

/// How a subcommand was called.
struct invocation {
    std::string command;                     // "taskwire worker"; its messages begin with this
    std::vector<std::string> arguments = {}; // those that follow
};

using entry_point = int (*)(const invocation&);

/// Runs a subcommand with `arguments`, which are part of `argv`, and returns the exit status. If
/// `run` throws, the error is printed. The status is then a usage_error's own code, 64 for a
/// queue_name_error, and 75 for any other exception. A write to a closed pipe fails instead of
/// raising SIGPIPE. A closed stdin, stdout or stderr is replaced with /dev/null. `table` shows
/// which arguments are URLs; see hide_urls.
int run_program(const std::string& command, std::span<char*> arguments, entry_point run,
                const command_table& table = {});

} // namespace taskwire::tools
