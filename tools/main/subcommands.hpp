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
};

/// All subcommands, in the order in which the help lists them.
std::span<const subcommand> subcommands();

/// Returns null if no subcommand has this name.
const subcommand* find_subcommand(std::string_view name);

} // namespace taskwire::tools
