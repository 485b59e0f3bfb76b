#pragma once

#include <common/cli/option.hpp>

#include <string>
#include <string_view>
#include <vector>

namespace taskwire::tools {

/// The arguments as CLI11 has parsed them.
struct parsed_arguments {
    struct given_value {
        const option* row;
        std::string text;
    };
    std::vector<given_value> values;
    /// The operands and unknown options before `--`, and before a command's own arguments.
    std::vector<std::string> unclaimed;
    std::vector<std::string> literals; // all other arguments that are neither option nor value
};

/// Refuses typing mistakes that CLI11 accepts. CLI11 reads `-delay` as `-d elay`, takes an option
/// for the value of the preceding option, and takes an option with a pasted long dash (–) for an
/// operand. This function also refuses unknown options and invalid values.
/// *Errors*: throws usage_error. The message omits option values, because they may be secrets.
void refuse_mistakes(const command_table& table, const std::vector<std::string>& arguments,
                     const parsed_arguments& parsed);

/// Returns the option that `typed` most resembles: `--delay` for `delya`, `-q` for `q`. Returns ""
/// if no option is similar.
std::string nearest_option(const command_table& table, std::string_view typed);

} // namespace taskwire::tools
