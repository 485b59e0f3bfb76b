#pragma once

#include <common/cli/option.hpp>

#include <string>
#include <string_view>
#include <vector>

namespace taskwire::tools {

/// What CLI11 has made of the arguments.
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

/// Refuses what CLI11 accepts but nobody means: it reads `-delay` as `-d elay`, an option as the
/// value of the one before it, and an option with a pasted long dash (–) as an operand. Also
/// refuses unknown options, and values that their option cannot have.
/// *Errors*: throws usage_error. Its text has no values: they may be secrets.
void refuse_mistakes(const command_table& table, const std::vector<std::string>& arguments,
                     const parsed_arguments& parsed);

/// `--delay` for `delya`, `-q` for `q`; "" if no option is near.
std::string nearest_option(const command_table& table, std::string_view typed);

} // namespace taskwire::tools
