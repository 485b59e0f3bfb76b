#pragma once

#include <common/cli/option.hpp>
#include <common/cli/program.hpp>

#include <span>
#include <string_view>

namespace taskwire::tools {

struct subcommand {
    std::string_view name;
    entry_point run;
    command_table (*table)();
    /// A program name that selects this subcommand, such as "taskwire-worker"; or null.
    const char* link = nullptr;
    /// True if this is also a subcommand of the worker, as in `taskwire-worker failed`.
    bool follows_worker = false;
};

/// All subcommands, in the order in which the help lists them.
std::span<const subcommand> subcommands();

/// Returns null if no subcommand has this name.
const subcommand* find_subcommand(std::string_view name);

} // namespace taskwire::tools
