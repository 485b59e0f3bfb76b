#pragma once

#include <common/input/csv_scanner.hpp>

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

/// What the first rows of a CSV file suggest about its separator and its header.
namespace taskwire::tools {

struct sample_row {
    std::vector<std::string> cells;
    std::string_view fault;
    std::uint64_t line = 0;
    std::size_t end = 0; // the offset of the row's end in the sampled text
    std::uint64_t next_line = 0;
    bool follows_empty_row = false;
    std::string_view source = {}; // the row's bytes, as a view into the sampled text

    /// The number of cells up to the last one that is not blank.
    std::size_t width() const;
};

/// The first rows that are not empty, split at one particular separator.
struct csv_sample {
    std::optional<char> separator;
    std::vector<sample_row> rows = {};
    bool ends_in_empty_row = false;
};

/// `line` is the number of the first line of `text`. An incomplete row is left out.
csv_sample take_sample(std::string_view text, bool is_last, csv_dialect dialect, std::uint64_t line,
                       std::size_t row_count_max);

/// Scores the sample's separator: returns how many rows have the most common number of cells,
/// ignoring rows of one cell. Returns 0 if the separator does not fit. With `starts_with_header`,
/// only rows with as many cells as the first row count.
std::size_t count_agreeing_rows(const csv_sample& sample, bool starts_with_header);

/// True if the separator splits every row, and if the second row and most others have as many cells
/// as the first, apart from blank cells at the end.
bool fits_first_row(const csv_sample& sample);

/// The index of the first row that is as wide as most rows.
std::size_t find_first_full_row(const csv_sample& sample);

/// The index of the header row: 0, unless the first rows clearly are titles.
std::size_t find_header(const csv_sample& sample);

/// True if the supposed title above the row at `index` could instead be the header of a single
/// column whose values are lists, such as `tags` above `red;green`.
bool may_be_column_of_lists(const csv_sample& sample, std::size_t index);

/// True if a cell is a number, a date or a time. A series of years does not count.
bool has_number(const sample_row& row);

/// Returns a cell of the first row that is a number, a URL, a mail address or a path, or null.
const std::string* find_data_cell(std::span<const sample_row> rows);

bool has_one_value(const sample_row& row);

/// True for `# text` and `##text`, unlike an id such as `#1001`.
bool is_comment_row(const sample_row& row);

/// True if all cells could be names of columns: words, not numbers, paths or sentences.
bool looks_like_header(std::span<const std::string> cells);

/// True for `NA`, `null` and the like, which mark a missing value and are not column names.
bool is_missing_value(std::string_view cell);

/// Finds a header that is wider than all rows above it, and has as many cells as every row below
/// it. Returns null if there is no such header.
const sample_row* find_wider_header(std::span<const sample_row> rows);

/// Returns a later row that also looks like a header, or null. Only the second row and rows that
/// follow an empty row are considered.
const sample_row* find_second_header(std::span<const sample_row> rows);

/// True if the first row looks like a title that is spread over several cells, such as
/// `Report,,2024`. The row must have a blank cell between its values, and be followed by an empty
/// row and then by a row of column names that is at least as wide.
bool starts_with_spread_title(std::span<const sample_row> rows);

/// True if a quote in the row is neither doubled nor around a cell, which no writer of CSV allows.
bool has_bare_quote(const sample_row& row);

/// True if each row below the header starts with a quoted row name, for which the header has no
/// cell. R writes tables this way.
bool has_row_names(std::span<const sample_row> rows);

} // namespace taskwire::tools
