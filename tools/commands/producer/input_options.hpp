#pragma once

#include <common/cli/command_line.hpp>
#include <common/input/input_reader.hpp>

#include <string>
#include <vector>

/// The options that say how the producer turns its input into tasks.
namespace taskwire::tools::producer {

/// Parsed values, not yet checked against each other.
struct raw_input {
    bool lines = false;
    bool null = false;
    bool whole = false;
    bool jsonl = false;
    bool csv = false;
    bool records = false;
    std::string delimiter;
    std::vector<std::string> files;
};

option_group framing_options(input_options& out, raw_input& raw);
option_group record_format_options(input_options& out, raw_input& raw);

/// Checks that the input options fit together, and sets the format and framing in `out`.
/// *Errors*: throws usage_error.
void complete_input(const command_line& line, const raw_input& raw, input_options& out);

/// The option that chooses this format, such as "--csv".
const char* option_of(const input_options& input);

} // namespace taskwire::tools::producer
