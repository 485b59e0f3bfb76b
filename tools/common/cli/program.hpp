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

/// Runs a subcommand with `arguments`, which are part of `argv`; returns the exit status. Prints
/// what `run` throws: a usage_error ends with its own code, anything else with 75. A closed pipe is
/// a write error, not a signal; a closed stdin, stdout or stderr is /dev/null.
/// `table` tells which arguments are URLs; see hide_urls.
int run_program(const std::string& command, std::span<char*> arguments, entry_point run,
                const command_table& table = {});

} // namespace taskwire::tools
