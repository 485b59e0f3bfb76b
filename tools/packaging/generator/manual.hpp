#pragma once

#include <common/cli/option.hpp>

#include <string>
#include <string_view>
#include <vector>

/// What is written from the tables of options, besides --help.
namespace taskwire::tools::manual {

/// The options of `taskwire` itself, and those of its subcommands.
struct program {
    command_table own;
    std::vector<command_table> subcommands;
};

/// In roff, for section 1. `subcommands` are all that `taskwire` has.
std::string man_page(const command_table& table, const std::vector<command_table>& subcommands);

std::string bash_completion(const program& tool);
std::string zsh_completion(const program& tool);
std::string fish_completion(const program& tool);

inline constexpr std::string_view origin =
    "Generated from the table of options by the target `manual`.";

inline std::string replaced(std::string text, std::string_view old, std::string_view with) {
    for (auto at = text.find(old); at != std::string::npos; at = text.find(old, at + with.size()))
        text.replace(at, old.size(), with);
    return text;
}

/// taskwire-failed
inline std::string page_name(const command_table& table) {
    return replaced(table.command(), " ", "-");
}

} // namespace taskwire::tools::manual
