#include <common/input/csv_sample.hpp>

#include <common/encoding/text.hpp>

#include <algorithm>
#include <array>
#include <charconv>
#include <map>
#include <span>

namespace taskwire::tools {

namespace {

bool is_filled(std::string_view cell) {
    return cell.find_first_not_of(" \t") != std::string_view::npos;
}

bool is_numeric(std::string_view cell) {
    return cell.find_first_of("0123456789") != std::string_view::npos &&
           cell.find_first_not_of("0123456789+-.,:/% ") == std::string_view::npos;
}

/// All bytes beyond ASCII count as letters.
bool is_letter(char each) {
    return (each >= 'a' && each <= 'z') || (each >= 'A' && each <= 'Z') || each == '_' ||
           static_cast<unsigned char>(each) >= 0x80;
}

bool is_name(std::string_view cell) {
    const auto is_allowed = [](char each) {
        return is_letter(each) || std::string_view("0123456789 -()").contains(each);
    };
    return !cell.empty() && is_letter(cell.front()) && std::ranges::all_of(cell, is_allowed);
}

bool has_several_words(const sample_row& row) {
    return row.cells.front().contains(' ');
}

std::size_t width_of(std::span<const std::string> cells) {
    return static_cast<std::size_t>(cells.rend() -
                                    std::find_if(cells.rbegin(), cells.rend(), is_filled));
}

bool is_data(std::string_view cell) {
    return cell.find_first_of("0123456789@/") != std::string_view::npos;
}

/// True for a URL or a mail address.
bool is_address(std::string_view cell) {
    const std::size_t offset = cell.find('@', 1);
    return (offset != std::string_view::npos && offset + 1 < cell.size() &&
            is_letter(cell[offset + 1])) ||
           cell.starts_with("www.") || cell.contains("://");
}

/// True if `cell` looks like a file path. Cells such as `km/h` and `user.id` count as column names,
/// unless the cell `below` has the same folder or extension.
bool is_path(std::string_view cell, std::string_view below) {
    const std::size_t dot = cell.rfind('.');
    const bool has_extension = dot != std::string_view::npos && dot + 1 < cell.size() &&
                               cell.size() - dot <= 5 && is_letter(cell[dot + 1]);
    const std::size_t slash = cell.find_first_of("/\\");
    if (slash == std::string_view::npos)
        return has_extension && below.ends_with(cell.substr(dot));
    const bool has_root = cell.find_first_not_of(".~") == slash || cell.find(':') == 1;
    return has_root || (has_extension && dot > slash) ||
           below.starts_with(cell.substr(0, slash + 1));
}

/// True if `heading` has a word in `column`, and every value of `rows` in that column looks like
/// data: it contains a digit, `@` or `/`.
bool names_data(const sample_row& heading, std::span<const sample_row> rows, std::size_t column) {
    if (!is_filled(heading.cells[column]) || is_missing_value(heading.cells[column]) ||
        is_data(heading.cells[column]))
        return false;
    bool has_value = false;
    for (const sample_row& row : rows) {
        if (column >= row.cells.size() || !is_filled(row.cells[column]))
            continue;
        if (!is_data(row.cells[column]))
            return false;
        has_value = true;
    }
    return has_value;
}

/// True if the first row has a word in a column where all others have numbers, paths or addresses.
bool stands_out(std::span<const sample_row> rows) {
    for (std::size_t column = 0; column < rows.front().cells.size(); ++column)
        if (names_data(rows.front(), rows.subspan(1), column))
            return true;
    return false;
}

/// True if the row's numbers are four or more consecutive years, as in the header of a time series.
bool lists_years(const sample_row& row) {
    int first = 0;
    int count = 0;
    for (const std::string& cell : row.cells) {
        if (!is_numeric(cell))
            continue;
        if (count == 0)
            std::from_chars(cell.data(), cell.data() + cell.size(), first);
        if (first < 1700 || first > 2100 || cell != std::to_string(first + count))
            return false;
        ++count;
    }
    return count >= 4;
}

/// True for `,0,1`, the header that pandas writes for an index and columns without names.
bool is_pandas_default(const sample_row& row) {
    for (std::size_t column = 1; column < row.cells.size(); ++column)
        if (row.cells[column] != std::to_string(column - 1))
            return false;
    return row.cells.front().empty();
}

/// True if the last row is more likely one more value of a single column than a header without
/// rows.
bool ends_single_column(std::span<const sample_row> rows) {
    const std::size_t title_count_max = has_several_words(rows.front()) ? 3 : 1;
    return !rows.back().follows_empty_row && is_name(rows.front().cells.front()) &&
           rows.size() - 1 > title_count_max;
}

struct mode {
    std::size_t value = 0;
    std::size_t count = 0;
};

/// Returns the most frequent value of `measure` among the rows, ignoring values below 2. In a tie,
/// the larger value wins.
template <class Measure>
mode find_mode(const csv_sample& sample, Measure measure) {
    std::map<std::size_t, std::size_t> counts;
    for (const sample_row& each : sample.rows)
        if (const std::size_t value = measure(each); each.fault.empty() && value > 1)
            ++counts[value];
    mode result;
    for (const auto& [value, count] : counts)
        if (count >= result.count)
            result = {value, count};
    return result;
}

} // namespace

std::size_t sample_row::width() const {
    return width_of(cells);
}

csv_sample take_sample(std::string_view text, bool is_last, csv_dialect dialect, std::uint64_t line,
                       std::size_t row_count_max) {
    csv_sample result{dialect.separator};
    csv_scanner scanner(dialect, line);
    for (std::size_t offset = 0; result.rows.size() < row_count_max;) {
        const csv_row* const row = scanner.scan(text.substr(offset), is_last);
        if (row == nullptr)
            break;
        offset += row->size;
        if (!row->is_empty())
            result.rows.push_back({row->cells, row->fault, row->line, offset, scanner.next_line(),
                                   result.ends_in_empty_row,
                                   text.substr(offset - row->size, row->size)});
        result.ends_in_empty_row = row->is_empty();
    }
    return result;
}

std::size_t count_agreeing_rows(const csv_sample& sample, bool starts_with_header) {
    const auto size_of = [](const sample_row& row) { return row.cells.size(); };
    if (sample.rows.empty())
        return 0;
    const std::size_t first = size_of(sample.rows.front());
    if (starts_with_header)
        return find_mode(sample, [&](const auto& row) { return size_of(row) == first ? first : 0; })
            .count;
    // Rows of one cell count as titles only above the table. Many such rows further down suggest
    // that the file has a single column.
    const std::size_t count = find_mode(sample, size_of).count;
    const auto table =
        std::ranges::find_if(sample.rows, [&](const auto& row) { return size_of(row) > 1; });
    const auto undivided = static_cast<std::size_t>(std::ranges::count(sample.rows, 1U, size_of));
    const auto titles = static_cast<std::size_t>(table - sample.rows.begin());
    if (titles + 1 == sample.rows.size() && ends_single_column(sample.rows))
        return 0;
    return titles > 0 && undivided > titles && undivided > count ? 0 : count;
}

bool fits_first_row(const csv_sample& sample) {
    const std::vector<sample_row>& rows = sample.rows;
    const auto is_divided = [](const sample_row& row) { return row.cells.size() > 1; };
    const auto fits = [&rows](const sample_row& row) {
        if (row.source.starts_with('"') && !row.fault.empty())
            return false; // another separator may follow the closing quote
        return row.width() <= rows.front().cells.size() && row.cells.size() >= rows.front().width();
    };
    return rows.size() > 1 && rows.front().fault.empty() && std::ranges::all_of(rows, is_divided) &&
           fits(rows[1]) && 2 * std::ranges::count_if(rows, fits) > std::ssize(rows);
}

std::size_t find_first_full_row(const csv_sample& sample) {
    const std::size_t width = find_mode(sample, [](const auto& row) { return row.width(); }).value;
    const auto found = std::ranges::find_if(
        sample.rows, [width](const auto& row) { return row.width() >= width; });
    return static_cast<std::size_t>(found - sample.rows.begin());
}

std::size_t find_header(const csv_sample& sample) {
    const std::vector<sample_row>& rows = sample.rows;
    if (!sample.separator) {
        const bool has_title = rows.size() > 2 && has_several_words(rows[0]) &&
                               rows[1].follows_empty_row && !rows[2].follows_empty_row &&
                               looks_like_header(rows[1].cells);
        return has_title ? 1 : 0;
    }
    const std::size_t index = find_first_full_row(sample);
    if (index == 0 || index + 1 == rows.size() || has_number(rows[index]))
        return 0;
    const sample_row& header = rows[index];
    const bool are_single_values = std::ranges::all_of(std::span(rows).first(index), has_one_value);
    if (header.follows_empty_row || (are_single_values && header.width() > 2))
        return index;
    // A supposed title could also be a header that lacks one name, so more evidence is needed.
    const bool has_evidence = !looks_like_header(rows[index + 1].cells) ||
                              (are_single_values && has_several_words(rows.front()));
    return has_evidence && looks_like_header(header.cells) ? index : 0;
}

bool may_be_column_of_lists(const csv_sample& sample, std::size_t index) {
    const sample_row& first = sample.rows.front();
    const sample_row& row = sample.rows[index];
    if (first.cells.size() > 1 || row.follows_empty_row)
        return false;
    if (std::ranges::any_of(row.cells, is_address))
        return true;
    // A writer of CSV would have quoted a list with commas.
    if (sample.separator != ';' && sample.separator != '|')
        return false;
    const bool is_title =
        has_several_words(first) && (!is_name(first.cells.front()) || is_data(first.cells.front()));
    return !is_title && !stands_out(std::span(sample.rows).subspan(index));
}

bool has_number(const sample_row& row) {
    return std::ranges::any_of(row.cells, is_numeric) && !lists_years(row);
}

const std::string* find_data_cell(std::span<const sample_row> rows) {
    const std::vector<std::string>& cells = rows.front().cells;
    if (has_number(rows.front()))
        return is_pandas_default(rows.front()) ? nullptr
                                               : &*std::ranges::find_if(cells, is_numeric);
    for (const sample_row& row : rows.subspan(1))
        for (std::size_t column = 0; column < std::min(cells.size(), row.cells.size()); ++column)
            if (row.cells[column] != cells[column] &&
                is_path(trimmed(cells[column]), trimmed(row.cells[column])))
                return &cells[column];
    const auto address = std::ranges::find_if(cells, is_address);
    return address == cells.end() ? nullptr : &*address;
}

bool has_one_value(const sample_row& row) {
    return std::ranges::count_if(row.cells, is_filled) == 1;
}

bool is_comment_row(const sample_row& row) {
    const std::string_view first = row.cells.front();
    return first == "#" || first.starts_with("# ") || first.starts_with("##");
}

bool looks_like_header(std::span<const std::string> cells) {
    return std::ranges::all_of(cells.first(width_of(cells)), is_name);
}

bool is_missing_value(std::string_view cell) {
    static constexpr std::array<std::string_view, 17> markers{
        "NA",   "na",  "<NA>", "NaN", "nan", "NaT", "NULL", "null", "None",
        "none", "Inf", "inf",  "\\N", "-",   "--",  ".",    "?"};
    return std::ranges::count(markers, trimmed(cell)) > 0;
}

const sample_row* find_wider_header(std::span<const sample_row> rows) {
    const std::span table(std::ranges::max_element(rows, {}, &sample_row::width), rows.end());
    const sample_row& header = table.front();
    const auto belongs = [&](const sample_row& row) {
        return row.fault.empty() && row.cells.size() == header.cells.size() &&
               row.width() > rows.front().width() && (&row == &header || !row.follows_empty_row);
    };
    const std::size_t index = rows.size() - table.size();
    const bool is_set_off = index < 2 || header.follows_empty_row || has_one_value(rows[index - 1]);
    const bool is_header = is_set_off && std::ranges::all_of(table, belongs) &&
                           !has_number(header) && stands_out(table) &&
                           find_second_header(table) == nullptr;
    return is_header ? &header : nullptr;
}

const sample_row* find_second_header(std::span<const sample_row> rows) {
    // The first column is not counted, because pandas and R leave their index column unnamed.
    const auto count_names = [](const sample_row& row) {
        return std::ranges::count_if(std::span(row.cells).subspan(1), is_filled);
    };
    for (std::size_t index = 1; index + 1 < rows.size(); ++index) {
        const sample_row& row = rows[index];
        if ((index > 1 && !row.follows_empty_row) || row.width() < 2 || has_number(row))
            continue;
        const bool has_more_names = count_names(row) > count_names(rows.front());
        if ((has_more_names && looks_like_header(row.cells)) || stands_out(rows.subspan(index)))
            return &row;
    }
    return nullptr;
}

bool starts_with_spread_title(std::span<const sample_row> rows) {
    if (rows.size() < 2 || !rows[1].follows_empty_row ||
        (rows.size() > 2 && rows[2].follows_empty_row))
        return false;
    const auto cells = std::span(rows[0].cells).first(rows[0].width());
    return !std::all_of(std::ranges::find_if(cells, is_filled), cells.end(), is_filled) &&
           rows[1].width() >= cells.size() && looks_like_header(rows[1].cells);
}

bool has_bare_quote(const sample_row& row) {
    const auto has_quote = [](const std::string& cell) { return cell.contains('"'); };
    return !row.source.contains(R"("")") && std::ranges::any_of(row.cells, has_quote);
}

bool has_row_names(std::span<const sample_row> rows) {
    const sample_row& header = rows.front();
    const auto starts_with_name = [&header](const sample_row& row) {
        return row.source.starts_with('"') && row.width() == header.cells.size() + 1;
    };
    return rows.size() > 1 && (header.cells.size() > 1 || rows[1].source.starts_with(R"("1" )")) &&
           header.source.starts_with('"') && std::ranges::all_of(rows.subspan(1), starts_with_name);
}

} // namespace taskwire::tools
