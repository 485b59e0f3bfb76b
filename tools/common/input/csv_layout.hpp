#pragma once

#include <common/input/csv_scanner.hpp>
#include <common/input/record.hpp>

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

namespace taskwire::tools {

/// The properties of a CSV file that the user has specified. All others are detected.
struct csv_options {
    std::optional<char> separator = {};
    std::optional<std::uint64_t> header_line = {};
    bool lacks_header = false;
    std::vector<std::string> columns = {}; // instead of the names in the header
    bool allows_ragged_rows = false;
    csv_quoting quoting = csv_quoting::detected;
};

struct csv_column {
    std::string name;         // "" if the header does not name the column
    std::string key;          // the JSON key in tasks: the column's name, or else its number
    bool is_optional = false; // a task has the key only if the cell has a value
};

/// How to read the rows of a CSV file.
struct csv_layout {
    std::optional<char> separator = {}; // none for a single column
    std::vector<csv_column> columns = {};
    std::vector<std::string> header = {}; // the header's cells, whatever --columns says
    std::uint64_t header_line = 0;        // 0 if there is no header
    std::uint64_t second_header_line = 0; // a later row that looks like a header, or 0
    bool is_r_table = false;              // in the default format of R's write.table
    bool may_lack_quoting = false;        // tab-separated, and the first rows need no quotes
    bool has_short_sample = false;        // a pause in the input cut the sample short
    std::size_t preamble_size = 0;        // bytes before the first data row
    std::uint64_t first_line = 1;         // the line number of the first data row
    std::vector<std::string> warnings = {};
    std::optional<input_fault> fault = {};
};

/// The result of find_layout() if more text is needed: `count` more line ends, or enough text to
/// exceed csv_sample_size_max.
struct missing_lines {
    std::size_t count = 0;
};

inline constexpr std::string_view usual_separators = ",;\t|";
inline constexpr std::size_t sample_row_count = 30;
inline constexpr std::size_t csv_sample_size_max = std::size_t{1} << 20U;

/// Finds the layout from UTF-8 text. `line` is the number of the text's first line. With
/// --header-line, the text must start at the header. Text beyond the sample does not change the
/// result.
std::variant<csv_layout, missing_lines> find_layout(std::string_view text, std::uint64_t line,
                                                    more_input more, const csv_options& options);

inline constexpr std::string_view joined_rows =
    "a quoted cell spans lines that look like complete rows";
inline constexpr std::string_view quoting_remedy =
    "give --quoting off if quotes are ordinary characters, or else --quoting on";

/// The remedy for text that is not UTF-8.
inline constexpr std::string_view encoding_remedy =
    "give --encoding windows-1252, or convert the input with iconv";

} // namespace taskwire::tools
