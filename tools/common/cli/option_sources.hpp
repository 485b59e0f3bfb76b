#pragma once

#include <common/cli/option.hpp>

#include <map>
#include <string>
#include <vector>

/// The sources of options besides the arguments.
namespace taskwire::tools {

/// A value, and the variable or line that it comes from, for error messages.
struct sourced_value {
    std::string value;
    std::string place;
    bool is_for_all_tools = true; // false in a section of the file
};

/// The keys are the options' long names, without dashes.
using option_values = std::map<std::string, std::vector<sourced_value>, std::less<>>;

/// The variables TASKWIRE_<OPTION>.
option_values read_environment(const command_table& table);

/// The file of --config. *Errors*: throws usage_error.
option_values read_config(const command_table& table, const std::string& path,
                          std::vector<std::string>& warnings);

} // namespace taskwire::tools
