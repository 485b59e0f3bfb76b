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
    std::string_view source = {}; // in the sampled text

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

/// The number of rows that agree on a number of cells above one; 0 if the separator does not fit.
/// With `starts_with_header` they must agree with the first row.
std::size_t count_agreeing_rows(const csv_sample& sample, bool starts_with_header);

/// True if the separator splits every row, and if the second row and most others have as many cells
/// as the first, apart from blank cells at the end.
bool fits_first_row(const csv_sample& sample);

/// The index of the first row that is as wide as most rows.
std::size_t find_first_full_row(const csv_sample& sample);

/// The index of the header. It is 0 unless the rows above it clearly are titles.
std::size_t find_header(const csv_sample& sample);

/// True if the title above the row at `index` could also head a single column whose values are
/// lists.
bool may_be_column_of_lists(const csv_sample& sample, std::size_t index);

/// True if a cell is a number, a date or a time. A series of years does not count.
bool has_number(const sample_row& row);

/// True if the first row has a URL, a mail address or a path.
bool starts_with_address(std::span<const sample_row> rows);

bool has_one_value(const sample_row& row);

/// True for `# text` and `##text`, unlike an id such as `#1001`.
bool is_comment_row(const sample_row& row);

/// True if all cells could be names of columns: words, not numbers, paths or sentences.
bool looks_like_header(std::span<const std::string> cells);

/// True for `NA`, `null` and the like, which stand for a value and are no names.
bool is_missing_value(std::string_view cell);

/// Finds a header that is wider than all rows above it, and whose table includes all rows below it.
/// Returns null if there is none.
const sample_row* find_wider_header(std::span<const sample_row> rows);

/// The second row, or one after an empty row, if it looks like a header, too; or null.
const sample_row* find_second_header(std::span<const sample_row> rows);

/// True if the first row has a gap between its values, and an empty row sets it off from a full row
/// of words.
bool starts_with_spread_title(std::span<const sample_row> rows);

/// True if a quote in the row is neither doubled nor around a cell, which no writer of CSV allows.
bool has_bare_quote(const sample_row& row);

/// True if the rows start with a quoted name for which the header has no cell, as R writes them.
bool has_row_names(std::span<const sample_row> rows);

} // namespace taskwire::tools
