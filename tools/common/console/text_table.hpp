#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

namespace taskwire::tools {

/// Cuts a line to a number of terminal columns, without splitting a character.
void cut_to_width(std::string& line, std::size_t width_max);

using text_row = std::vector<std::string>;

/// Lines of aligned columns, without newlines. `alignments` has '<' or '>' for each column.
std::vector<std::string> align_rows(const std::vector<text_row>& rows, std::string_view alignments);

/// Ends each line with a newline, and cuts it to `width_max` columns unless that is 0.
std::string join_lines(std::vector<std::string> lines, std::size_t width_max = 0);

} // namespace taskwire::tools
