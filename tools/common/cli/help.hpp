#pragma once

#include <common/cli/option.hpp>

#include <string>
#include <string_view>
#include <vector>

/// The two levels of help. Lines are at most 80 columns wide.
namespace taskwire::tools {

/// What -h prints: the usage, three examples and the common options, on one screen.
std::string render_short_help(const command_table& table);

/// What --help prints: everything.
std::string render_help(const command_table& table);

/// Two columns under a title.
std::string render_rows(std::string_view title, const std::vector<help_row>& rows);

/// The paragraphs that explain the values of the table's options, such as TIME.
std::vector<std::string_view> value_notes(const command_table& table);

} // namespace taskwire::tools
