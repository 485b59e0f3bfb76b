#include <input/csv_reader.hpp>

#include <encoding/json_text.hpp>
#include <encoding/text.hpp>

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
        if (auto layout = find_layout(buffer_, more, options_))
            start(*std::move(layout), out);
    if (!scanner_)
        return;
    while (const csv_row* const row =
               scanner_->scan(std::string_view(buffer_).substr(taken_), is_last)) {
        const std::size_t at = std::exchange(taken_, taken_ + row->size);
        if (is_skipped(*row, out))
            continue;
        std::string& body = bodies_.emplace_back();
        std::string fault = write_object(*row, body);
        out.records.push_back({.body = body,
                               .framed = std::string_view(buffer_).substr(at, row->size),
                               .at = dropped_ + at,
                               .number = ++number_,
                               .line = row->line,
                               .fault = std::move(fault)});
    }
    if (buffer_.size() - taken_ > record_size_max) {
        out.fault = {fmt::format("line {}: the row is larger than 512 MiB", scanner_->row_line()),
                     "check for a quote that is not closed"};
    }
}

void csv_reader::start(csv_layout layout, record_batch& out) {
    out.fault = std::move(layout.fault);
    if (out.fault)
        return;
    out.warnings = std::move(layout.warnings);
    taken_ = layout.preamble_size;
    out.preamble = std::string_view(buffer_).substr(0, taken_);
    scanner_.emplace(layout.separator, layout.first_line);
    columns_ = std::move(layout.columns);
    for (const std::string& each : columns_) {
        keys_.emplace_back();
        if (!each.empty() && append_json_string(keys_.back(), each))
            named_width_ = keys_.size();
    }
}

/// Files that were joined with `cat` repeat their header.
bool csv_reader::is_skipped(const csv_row& row, record_batch& out) const {
    if (row.is_empty())
        return !keeps_empty_rows_ || row.cells.size() < named_width_;
    const auto is_name = [](std::string_view cell, std::string_view name) {
        return trimmed(cell.substr(cell.starts_with(utf8_mark) ? utf8_mark.size() : 0)) == name;
    };
    if (named_width_ < 2 || options_.lacks_header ||
        !std::ranges::equal(row.cells, columns_, is_name))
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
    for (std::size_t column = 0; column < std::max(row.cells.size(), named_width_); ++column) {
        const std::string_view value =
            column < row.cells.size() ? row.cells[column] : std::string_view{};
        const bool is_named = column < keys_.size() && !keys_[column].empty();
        if (!is_named && value.empty())
            continue;
        const std::string number = is_named ? "" : std::to_string(column + 1);
        if (!is_named &&
            (!options_.allows_ragged_rows || std::ranges::count(columns_, number) > 0)) {
            return fmt::format(
                "the row has a value in column {}, which has no name; quote cells that "
                "contain the separator, or give --ragged or --columns",
                number);
        }
        out += out.size() > 1 ? "," : "";
        is_named ? out.append(keys_[column]) : out.append("\"").append(number).append("\"");
        out += ':';
        if (!append_json_string(out, value))
            return fmt::format("column {} is not UTF-8; {}", column + 1, encoding_remedy);
    }
    out += '}';
    return {};
}

} // namespace taskwire::tools
