#pragma once

#include <common/cli/option.hpp>

#include <map>
#include <string>
#include <vector>

/// The sources of options besides the arguments.
namespace taskwire::tools {

/// One value and its place, which an error about it names.
struct sourced_value {
    std::string value;
    std::string place;
    bool is_for_all_tools = true; // false in a section of the file
};

/// By long name, without its dashes.
using option_values = std::map<std::string, std::vector<sourced_value>, std::less<>>;

/// The variables TASKWIRE_<OPTION>.
option_values read_environment(const command_table& table);

/// The file of --config. *Errors*: throws usage_error.
option_values read_config(const command_table& table, const std::string& path,
                          std::vector<std::string>& warnings);

} // namespace taskwire::tools
