#pragma once

#include <common/cli/option.hpp>

#include <map>
#include <string>
#include <vector>

/// The sources of options besides the arguments.
namespace taskwire::tools {

/// An option's value. `place` names the variable or line that set the value, for error messages.
struct sourced_value {
    std::string value;
    std::string place;
    bool is_for_all_tools = true; // false if set in a section of the configuration file
};

/// The keys are the options' long names, without dashes.
using option_values = std::map<std::string, std::vector<sourced_value>, std::less<>>;

/// Reads options from the environment variables TASKWIRE_<OPTION>.
option_values read_environment(const command_table& table);

/// Reads options from the file that --config names. *Errors*: throws usage_error.
option_values read_config(const command_table& table, const std::string& path,
                          std::vector<std::string>& warnings);

} // namespace taskwire::tools
