#pragma once

#include <common/input/record.hpp>

#include <optional>
#include <string_view>

/// Recognises input that is not in the format that the options name.
namespace taskwire::tools {

/// Refuses the formats that are easily mistaken for CSV. `text` is the start of the input.
std::optional<input_fault> check_csv_format(std::string_view text);

/// Returns a warning if the first two lines of plain input look like CSV or JSON, or else "".
/// `second` is "" if the input has only one line.
std::string_view suggest_format(std::string_view first, std::string_view second);

} // namespace taskwire::tools
