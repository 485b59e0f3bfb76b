#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

namespace taskwire::tools {

/// Cuts a line to a number of terminal columns, without splitting a character.
void cut_to_width(std::string& line, std::size_t width_max);

using text_row = std::vector<std::string>;

/// Returns one line per row, with aligned columns and without a newline. `alignments` has '<'
/// (left) or '>' (right) for each column.
std::vector<std::string> align_rows(const std::vector<text_row>& rows, std::string_view alignments);

/// Cuts each line to `width_max` columns, and ends it with a newline. A `width_max` of 0 means no
/// limit.
std::string join_lines(std::vector<std::string> lines, std::size_t width_max = 0);

} // namespace taskwire::tools
