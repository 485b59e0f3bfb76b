#include <input/csv_sample.hpp>

#include <input/csv_scanner.hpp>

#include <algorithm>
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
    return static_cast<std::size_t>(cells.rend() -
                                    std::find_if(cells.rbegin(), cells.rend(), is_filled));
}

csv_sample take_sample(std::string_view text, bool is_last, std::optional<char> separator,
                       std::uint64_t line, std::size_t row_count_max) {
    csv_sample result{separator};
    csv_scanner scanner(separator, line);
    bool follows_empty_row = false;
    for (std::size_t at = 0; result.rows.size() < row_count_max;) {
        const csv_row* const row = scanner.scan(text.substr(at), is_last);
        if (row == nullptr)
            break;
        at += row->size;
        if (!row->is_empty())
            result.rows.push_back(
                {row->cells, row->fault, row->line, at, scanner.next_line(), follows_empty_row});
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
                               looks_like_header(rows[1]);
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
    const bool has_evidence = !looks_like_header(rows[index + 1]) ||
                              (are_single_values && has_several_words(rows.front()));
    return has_evidence && looks_like_header(header) ? index : 0;
}

bool has_number(const sample_row& row) {
    return std::ranges::any_of(row.cells, is_numeric);
}

bool looks_like_header(const sample_row& row) {
    return std::ranges::all_of(std::span(row.cells).first(row.width()), is_name);
}

} // namespace taskwire::tools
