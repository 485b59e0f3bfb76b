#pragma once

#include <common/cli/option.hpp>
#include <common/cli/option_value.hpp>
#include <common/cli/usage_error.hpp>

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

namespace taskwire::tools {

/// What a command line holds besides the values of its options.
struct command_line {
    /// The text that -h, --help or --version asks for; nothing if the tool is to go on.
    std::optional<std::string> answer = {};
    std::vector<std::string> operands = {}; // without the `--` that ends the options
    /// The long names of the options that were given: as arguments, in the environment, in the
    /// file.
    std::set<std::string> given = {};
    std::set<std::string> typed = {}; // those that are arguments
    bool ends_with_literal = false;   // the last operand comes after `--`
    /// The options that come from a setting for all tools, with its place: `$TASKWIRE_TTL`, or a
    /// line before the first section.
    std::map<std::string, std::string> inherited = {};
};

/// Parses `arguments` (without the program's name), then takes missing options from
/// TASKWIRE_<OPTION> in the environment, then from the file of --config (`name = value` lines;
/// those under `[producer]` are only for the tool of that section). Lines of the file that are
/// probably mistakes are reported in `warnings`.
/// *Errors*: throws usage_error.
command_line parse_command_line(const command_table& table,
                                const std::vector<std::string>& arguments,
                                std::vector<std::string>& warnings);

/// Adds the warning "OPTION has no effect WHEN" for each of `options` that is on the command line;
/// `when` is a phrase such as "with ls". An option from the environment or the configuration file
/// gets no warning, because it may be meant for another command.
void warn_if_typed(const command_line& line, const std::vector<std::string>& options,
                   std::string_view when, std::vector<std::string>& warnings);

/// "0.2.1"
const char* version_number();

/// What --version prints.
std::string version_text();

} // namespace taskwire::tools
