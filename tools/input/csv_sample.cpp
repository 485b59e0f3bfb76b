#include <input/csv_sample.hpp>

#include <encoding/text.hpp>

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
        return is_letter(each) ||
               std::string_view("0123456789 -()").find(each) != std::string_view::npos;
    };
    return !cell.empty() && is_letter(cell.front()) && std::ranges::all_of(cell, is_allowed);
}

bool has_one_value(const sample_row& row) {
    return std::ranges::count_if(row.cells, is_filled) == 1;
}

bool has_several_words(const sample_row& row) {
    return row.cells.front().find(' ') != std::string::npos;
}

std::size_t width_of(std::span<const std::string> cells) {
    return static_cast<std::size_t>(cells.rend() -
                                    std::find_if(cells.rbegin(), cells.rend(), is_filled));
}

bool is_data(std::string_view cell) {
    return cell.find_first_of("0123456789@/") != std::string_view::npos;
}

bool is_address(std::string_view cell) {
    return cell.find('@', 1) != std::string_view::npos ||
           cell.find("://") != std::string_view::npos;
}

/// As in `Owner:,Sales`.
bool is_label_and_value(const sample_row& row) {
    return row.width() > 1 && row.cells[0].ends_with(':') && !row.cells[1].ends_with(':');
}

/// A sentence that was split at its punctuation.
bool is_prose(const sample_row& row) {
    return row.cells.size() > 1 && row.cells[1].starts_with(' ');
}

/// True if `heading` has a word in this column, and all values of `rows` there are data.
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

/// True if its numbers are four or more consecutive years, as in the header of a time series.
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

/// The most frequent measure above one; of two that are equally frequent, the larger.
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
    bool follows_empty_row = false;
    for (std::size_t at = 0; result.rows.size() < row_count_max;) {
        const csv_row* const row = scanner.scan(text.substr(at), is_last);
        if (row == nullptr)
            break;
        at += row->size;
        if (!row->is_empty())
            result.rows.push_back({row->cells, row->fault, row->line, at, scanner.next_line(),
                                   follows_empty_row, text.substr(at - row->size, row->size)});
        follows_empty_row = row->is_empty();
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
    // Titles come before a table. Undivided rows after its start suggest a single column instead.
    const std::size_t count = find_mode(sample, size_of).count;
    const auto table =
        std::ranges::find_if(sample.rows, [&](const auto& row) { return size_of(row) > 1; });
    const auto undivided = static_cast<std::size_t>(std::ranges::count(sample.rows, 1U, size_of));
    const auto titles = static_cast<std::size_t>(table - sample.rows.begin());
    if (titles + 1 == sample.rows.size() && ends_single_column(sample.rows))
        return 0;
    return titles > 0 && undivided > titles && undivided > count ? 0 : count;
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
    // A title could also be a header that lacks one name.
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

bool looks_like_header(std::span<const std::string> cells) {
    return std::ranges::all_of(cells.first(width_of(cells)), is_name);
}

bool is_missing_value(std::string_view cell) {
    static constexpr std::array<std::string_view, 17> markers{
        "NA",   "na",  "<NA>", "NaN", "nan", "NaT", "NULL", "null", "None",
        "none", "Inf", "inf",  "\\N", "-",   "--",  ".",    "?"};
    return std::ranges::count(markers, trimmed(cell)) > 0;
}

bool stands_out(std::span<const sample_row> rows) {
    for (std::size_t column = 0; column < rows.front().cells.size(); ++column)
        if (names_data(rows.front(), rows.subspan(1), column))
            return true;
    return false;
}

bool looks_like_notes(std::span<const sample_row> rows) {
    const std::size_t cell_count = rows.front().cells.size();
    if (rows.back().width() > cell_count || (cell_count > 1 && rows.front().width() == 1))
        return true;
    const auto is_note = [cell_count](const sample_row& row) {
        return row.cells.size() != cell_count || row.cells.front().starts_with('#') ||
               is_label_and_value(row) ||
               (has_several_words(row) && (row.width() == 1 || is_prose(row)));
    };
    return 3 * static_cast<std::size_t>(std::ranges::count_if(rows, is_note)) > rows.size();
}

const sample_row* find_wider_table(std::span<const sample_row> rows, std::size_t width) {
    const sample_row* found = nullptr;
    std::map<std::size_t, std::size_t> counts; // of the wider rows from here on, by their cells
    for (std::size_t remaining = 1; remaining <= rows.size(); ++remaining) {
        const sample_row& row = rows[rows.size() - remaining];
        if (row.width() <= width || !row.fault.empty() || (is_prose(row) && row.width() < 4))
            continue;
        const std::size_t count = ++counts[row.cells.size()];
        const bool has_header = row.follows_empty_row || looks_like_header(row.cells);
        if (count > (has_header ? 1U : 4U) && 3 * count > 2 * remaining)
            found = &row;
    }
    return found;
}

const sample_row* find_rival_header(std::span<const sample_row> rows) {
    const sample_row& first = rows.front();
    const bool has_labels = is_label_and_value(first);
    for (std::size_t index = 1; index + 1 < rows.size(); ++index) {
        const sample_row& row = rows[index];
        const bool is_set_off = row.follows_empty_row && !rows[index + 1].follows_empty_row;
        if (row.width() < std::max<std::size_t>(first.width(), 2) || row.cells == first.cells ||
            has_number(row) || is_label_and_value(row))
            continue;
        if (has_labels && (is_set_off || (is_label_and_value(rows[index - 1]) &&
                                          stands_out(rows.subspan(index)))))
            return &row;
        const bool ends_prose = index > 1 && is_prose(first) && is_prose(rows[index - 1]) &&
                                looks_like_header(row.cells);
        if (ends_prose && stands_out(rows.subspan(index)))
            return &row;
        const std::size_t rows_below = rows.size() - index - 1;
        if (!is_set_off || rows_below < std::clamp<std::size_t>(index, 2, 10))
            continue; // a few rows can agree by chance
        // If the rows above have the same kind of data, this is only a row that lacks it.
        for (std::size_t column = 0; column < row.width(); ++column)
            if (names_data(row, rows.subspan(index + 1), column) &&
                !names_data(row, rows.subspan(1, index - 1), column))
                return &row;
    }
    return nullptr;
}

bool may_have_second_header(std::span<const sample_row> rows) {
    if (rows.size() < 3 || rows[1].width() < 2 || has_number(rows[1]))
        return false;
    // The index of pandas and R has no name, so the first column does not count.
    const auto count_names = [](const sample_row& row) {
        return std::ranges::count_if(std::span(row.cells).subspan(1), is_filled);
    };
    const bool has_more_names = count_names(rows[1]) > count_names(rows[0]);
    return (has_more_names && looks_like_header(rows[1].cells)) || stands_out(rows.subspan(1));
}

bool has_bare_quote(const sample_row& row) {
    const auto has_quote = [](const std::string& cell) {
        return cell.find('"') != std::string::npos;
    };
    return row.source.find(R"("")") == std::string_view::npos &&
           std::ranges::any_of(row.cells, has_quote);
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
