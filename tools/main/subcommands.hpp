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
    /// The program runs this subcommand if it is started under this name; null if there is none.
    const char* link = nullptr;
    /// It is also a subcommand of the worker: `taskwire-worker failed`.
    bool follows_worker = false;
};

/// All subcommands, in the order in which the help lists them.
std::span<const subcommand> subcommands();

/// Null if there is none.
const subcommand* find_subcommand(std::string_view name);

} // namespace taskwire::tools
