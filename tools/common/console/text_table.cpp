#include <common/console/text_table.hpp>

#include <common/encoding/text.hpp>

#include <algorithm>
#include <format>

namespace taskwire::tools {

namespace {

/// Returns the terminal columns that `text` takes. std::format pads by columns, so the width can be
/// computed from the amount of padding.
std::size_t width_of(std::string_view text) {
    return 2 * text.size() - std::formatted_size("{:{}}", text, text.size());
}

} // namespace

void cut_to_width(std::string& line, std::size_t width_max) {
    std::size_t width = 0;
    for (std::size_t i = 0; i < line.size();) {
        const std::string_view character = first_character(std::string_view(line).substr(i));
        width += width_of(character);
        if (width > width_max)
            line.resize(i);
        i += character.size();
    }
}

std::vector<std::string> align_rows(const std::vector<text_row>& rows,
                                    std::string_view alignments) {
    std::vector<std::size_t> widths(alignments.size());
    for (const text_row& row : rows)
        for (std::size_t column = 0; column < widths.size(); ++column)
            widths[column] = std::max(widths[column], width_of(row[column]));
    std::vector<std::string> lines;
    for (const text_row& row : rows) {
        std::string& line = lines.emplace_back();
        for (std::size_t column = 0; column < widths.size(); ++column)
            line += alignments[column] == '<'
                        ? std::format("{:<{}}  ", row[column], widths[column])
                        : std::format("{:>{}}  ", row[column], widths[column]);
        line.erase(line.find_last_not_of(' ') + 1);
    }
    return lines;
}

std::string join_lines(std::vector<std::string> lines, std::size_t width_max) {
    std::string result;
    for (std::string& each : lines) {
        if (width_max != 0)
            cut_to_width(each, width_max);
        result.append(each) += '\n';
    }
    return result;
}

} // namespace taskwire::tools
