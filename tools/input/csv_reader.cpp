#include <input/csv_reader.hpp>

#include <encoding/json_text.hpp>
#include <encoding/text.hpp>
#include <input/csv_sample.hpp>

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace taskwire::tools {

void csv_reader::read(std::string_view chunk, more_input more, record_batch& out) {
    const bool is_last = more == more_input::none;
    bodies_.clear();
    buffer_.erase(0, taken_);
    dropped_ += std::exchange(taken_, 0);
    buffer_ += chunk;
    if (!scanner_)
        try_to_start(chunk, more, out);
    if (!scanner_)
        return;
    while (const csv_row* const row =
               scanner_->scan(std::string_view(buffer_).substr(taken_), is_last)) {
        // The last row may lack its line end.
        const bool spans_lines = scanner_->next_line() > row->line + (is_last ? 0 : 1);
        if (!is_in_large_row_ && row->size <= size_max_) {
            add_row(*row, spans_lines, out);
            continue;
        }
        add_piece(row->size, row->line, true, out);
        if (row->fault == unclosed_quote)
            out.fault = {fmt::format("line {}: {}", row->line, unclosed_quote),
                         "correct it, or give --quoting off"};
        else if (scanner_->next_line() > row->line + 1)
            out.warnings.push_back(
                fmt::format("the row in line {} has {} line breaks; check for a stray quote",
                            row->line, scanner_->next_line() - row->line));
    }
    if (is_in_large_row_ || buffer_.size() - taken_ > size_max_)
        add_piece(scanner_->discard(), scanner_->row_line(), false, out);
}

void csv_reader::add_row(const csv_row& row, bool spans_lines, record_batch& out) {
    const std::size_t at = std::exchange(taken_, taken_ + row.size);
    const std::string_view source = std::string_view(buffer_).substr(at, row.size);
    watch_for_header(row, out);
    // In a single column, `""` is how writers tell an empty value from an empty line.
    const bool is_quoted_value = keys_.size() == 1 && source.starts_with('"');
    if (!is_quoted_value && is_skipped(row, out))
        return;
    if (layout_.may_lack_quoting && row.has_needless_quotes &&
        !std::exchange(has_reported_quotes_, true))
        out.warnings.push_back(
            fmt::format("line {}: quotes around a cell are removed, here and below; {}", row.line,
                        quoting_remedy));
    std::string& body = bodies_.emplace_back();
    std::string fault = write_object(row, body);
    if (spans_lines && row.fault != unclosed_quote && options_.quoting == csv_quoting::detected &&
        layout_.separator && joins_complete_rows(source, *layout_.separator, keys_.size())) {
        if (layout_.may_lack_quoting)
            fault = fmt::format("{}; {}", joined_rows, quoting_remedy);
        else
            out.warnings.push_back(
                fmt::format("line {}: {}; {}", row.line, joined_rows, quoting_remedy));
    }
    out.records.push_back({.body = body,
                           .framed = source,
                           .at = dropped_ + at,
                           .number = ++number_,
                           .line = row.line,
                           .fault = std::move(fault)});
}

void csv_reader::add_piece(std::size_t size, std::uint64_t line, bool ends, record_batch& out) {
    const std::size_t at = std::exchange(taken_, taken_ + size);
    const bool begins = !std::exchange(is_in_large_row_, !ends);
    number_ += begins ? 1 : 0;
    out.records.push_back({.framed = std::string_view(buffer_).substr(at, size),
                           .at = dropped_ + at,
                           .number = number_,
                           .line = line,
                           .too_large = true,
                           .begins = begins,
                           .ends = ends});
}

/// A row of words after an empty row may start a table, unless another empty row follows it,
/// or the two rows above and the one below are words, too.
void csv_reader::watch_for_header(const csv_row& row, record_batch& out) {
    if (has_reported_header_ || options_.header_line || options_.lacks_header)
        return;
    const std::uint64_t previous = std::exchange(possible_header_line_, 0);
    const bool is_empty = row.is_empty();
    const bool follows_empty_row = std::exchange(follows_empty_row_, is_empty);
    if (is_empty)
        return;
    word_row_count_ = looks_like_header(row.cells) ? word_row_count_ + 1 : 0;
    has_reported_header_ = previous != 0 && word_row_count_ < 4;
    if (has_reported_header_)
        out.warnings.push_back(describe_possible_header(previous));
    else if (follows_empty_row && row.cells.size() > 1 && !row.cells[1].empty() &&
             word_row_count_ > 0 && std::ranges::none_of(row.cells, is_missing_value) &&
             !repeats_header(row))
        possible_header_line_ = row.line;
}

/// Each attempt reads the buffer from its start, so it waits for the lines that the last one
/// lacked.
void csv_reader::try_to_start(std::string_view chunk, more_input more, record_batch& out) {
    const auto is_line_end = [](char each) { return each == '\n' || each == '\r'; };
    const auto added = static_cast<std::size_t>(std::ranges::count_if(chunk, is_line_end));
    missing_.count -= std::min(added, missing_.count);
    if (missing_.count > 0 && more == more_input::expected && buffer_.size() <= csv_sample_size_max)
        return;
    auto found = find_layout(buffer_, more, options_);
    if (auto* const layout = std::get_if<csv_layout>(&found))
        start(std::move(*layout), out);
    else
        missing_ = std::get<missing_lines>(found);
}

void csv_reader::start(csv_layout layout, record_batch& out) {
    out.fault = std::move(layout.fault);
    if (out.fault)
        return;
    out.warnings = std::move(layout.warnings);
    taken_ = layout.preamble_size;
    out.preamble = std::string_view(buffer_).substr(0, taken_);
    scanner_.emplace(csv_dialect{layout.separator, options_.quoting, layout.is_r_table},
                     layout.first_line);
    layout_ = std::move(layout);
    for (const csv_column& each : layout_.columns) {
        append_json_string(keys_.emplace_back(), each.key);
        if (!each.name.empty() || options_.lacks_header)
            named_width_ = keys_.size();
    }
}

/// Files that were joined with `cat` do.
bool csv_reader::repeats_header(const csv_row& row) const {
    const auto is_name = [](std::string_view cell, const csv_column& column) {
        return trimmed(cell.substr(cell.starts_with(utf8_mark) ? utf8_mark.size() : 0)) ==
               column.name;
    };
    return named_width_ > 1 && !options_.lacks_header && row.cells.size() >= named_width_ &&
           std::ranges::mismatch(row.cells, layout_.columns, is_name).in1 == row.cells.end();
}

bool csv_reader::is_skipped(const csv_row& row, record_batch& out) const {
    if (row.is_empty())
        return !keeps_empty_rows_ || row.cells.size() < named_width_;
    if (!repeats_header(row))
        return false;
    out.warnings.push_back(fmt::format("line {} repeats the header, and is skipped", row.line));
    return true;
}

/// Returns what is wrong with the row, or "".
std::string csv_reader::write_object(const csv_row& row, std::string& out) const {
    if (!row.fault.empty())
        return std::string(row.fault);
    if (row.cells.size() < named_width_ && !options_.allows_ragged_rows) {
        return fmt::format(
            "the row has only {} of {} cells; give --ragged to treat the others as empty",
            row.cells.size(), named_width_);
    }
    out = "{";
    for (std::size_t column = 0; column < std::max(row.cells.size(), keys_.size()); ++column) {
        const std::string_view value =
            column < row.cells.size() ? row.cells[column] : std::string_view{};
        const bool has_key = column < keys_.size();
        if (value.empty() && (!has_key || layout_.columns[column].is_optional))
            continue;
        // In a row that is too long, a stray separator has probably pushed the value here.
        const bool is_surplus =
            column >= named_width_ && row.cells.size() > keys_.size() && !value.empty();
        const std::string number = is_surplus ? std::to_string(column + 1) : "";
        if (is_surplus && (!options_.allows_ragged_rows ||
                           std::ranges::count(layout_.columns, number, &csv_column::name) > 0)) {
            return fmt::format(
                "the row has a value in column {}, which has no name; quote cells that "
                "contain the separator, or give --ragged or --columns",
                number);
        }
        out += out.size() > 1 ? "," : "";
        has_key ? out.append(keys_[column]) : out.append("\"").append(number).append("\"");
        out += ':';
        if (!append_json_string(out, value))
            return fmt::format("column {} is not UTF-8; {}", column + 1, encoding_remedy);
    }
    out += '}';
    return {};
}

} // namespace taskwire::tools
