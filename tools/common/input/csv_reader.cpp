#include <common/input/csv_reader.hpp>

#include <common/encoding/json_text.hpp>
#include <common/encoding/text.hpp>
#include <common/input/csv_sample.hpp>

#include <algorithm>
#include <format>
#include <utility>

namespace taskwire::tools {

namespace {

/// Returns the separator that a line such as Excel's `sep=;` declares, or nothing for other lines.
std::optional<char> parse_separator_line(std::string_view line) {
    line.remove_prefix(line.starts_with(utf8_mark) ? utf8_mark.size() : 0);
    line.remove_prefix(line.starts_with('"') ? 1 : 0);
    if (line.starts_with("sep=") && line.size() > 4 && static_cast<unsigned char>(line[4]) < 0x80 &&
        line.find_first_not_of(std::string{line[4], '"'}, 4) == std::string_view::npos)
        return line[4];
    return std::nullopt;
}

/// Returns the line without its byte order mark and its line end.
std::string_view bare_line(std::string_view line) {
    line.remove_prefix(line.starts_with(utf8_mark) ? utf8_mark.size() : 0);
    return line.substr(0, line.find_last_not_of("\r\n") + 1);
}

input_fault make_resumable_fault(std::string problem, const std::string& options) {
    return {std::move(problem), "to continue from there, read the same input with " + options,
            options};
}

std::string describe_lack_of_tasks(std::uint64_t header_line) {
    if (header_line == 0)
        return "the input has no header and no rows";
    return std::format(
        "line {} is taken as the header, and no task follows it; if it is data, give --no-header",
        header_line);
}

} // namespace

void csv_reader::read(std::string_view chunk, more_input more, record_batch& out) {
    const bool is_last = more == more_input::none;
    bodies_.clear();
    buffer_.erase(0, taken_);
    sample_start_ -= std::min(taken_, sample_start_);
    dropped_ += std::exchange(taken_, 0);
    buffer_ += chunk;
    if (out.fault)
        return report_unparsed(is_last, out);
    const bool is_held = !short_sample_.empty() && !confirm_single_column(chunk, more, out);
    if (!scanner_)
        try_to_start(chunk, more, out);
    if (scanner_ && !is_held)
        read_rows(*scanner_, is_last, out);
    if (!scanner_ || is_held || out.fault)
        report_unparsed(is_last, out);
    else if (is_last && number_ == 0 && is_header_detected() && dropped_ + buffer_.size() > 0)
        out.warnings.push_back(describe_lack_of_tasks(layout_.header_line));
}

void csv_reader::report_unparsed(bool is_last, record_batch& out) {
    const std::string_view rest = std::string_view(buffer_).substr(taken_);
    out.unparsed = is_last ? rest : rest.substr(0, rest.find_last_of("\r\n") + 1);
    out.unparsed_at = dropped_ + taken_;
    out.unparsed_line = unparsed_line_;
}

void csv_reader::read_rows(csv_scanner& scanner, bool is_last, record_batch& out) {
    while (const csv_row* const row =
               scanner.scan(std::string_view(buffer_).substr(taken_), is_last)) {
        // The last row may lack its line end.
        const bool spans_lines = scanner.next_line() > row->line + (is_last ? 0 : 1);
        unparsed_line_ = scanner.next_line();
        if (!is_in_large_row_ && row->size <= size_max_) {
            add_row(*row, spans_lines, out);
            if (out.fault)
                return;
            continue;
        }
        add_piece(row->size, row->line, true, out);
        if (row->fault == unclosed_quote)
            out.fault = {std::format("line {}: {}", row->line, unclosed_quote),
                         "correct it, or give --quoting off"};
        else if (scanner.next_line() > row->line + 1)
            out.warnings.push_back(
                std::format("the row in line {} has {} line breaks; check for a stray quote",
                            row->line, scanner.next_line() - row->line));
    }
    if (is_in_large_row_ || buffer_.size() - taken_ > size_max_)
        add_piece(scanner.discard(), scanner.row_line(), false, out);
}

void csv_reader::add_row(const csv_row& row, bool spans_lines, record_batch& out) {
    const std::string_view source = std::string_view(buffer_).substr(taken_, row.size);
    const header_match match = match_header(row, source);
    if (match == header_match::other_order) {
        unparsed_line_ = row.line;
        out.fault = make_resumable_fault(
            std::format("line {}: the header is repeated with its columns in another order",
                        row.line),
            std::format("--header-line {}{}", row.line,
                        options_.columns.empty() ? "" : ", and --columns in the new order"));
        return;
    }
    const std::size_t offset = std::exchange(taken_, taken_ + row.size);
    const bool repeats_title =
        !titles_.empty() && !row.is_empty() && std::ranges::count(titles_, bare_line(source)) > 0;
    if (repeats_title && parse_separator_line(bare_line(source))) {
        out.warnings.push_back(
            std::format("line {} repeats the sep= line, and is skipped", row.line));
        return;
    }
    if (match == header_match::same_order) {
        const bool is_skipped = named_width_ > 1;
        out.warnings.push_back(std::format(
            "line {} repeats the header, {}", row.line,
            is_skipped ? "and is skipped"
                       : "but becomes a task, because it could be a value of the only column"));
        follows_empty_row_ = false;
        if (is_skipped)
            return;
    } else if (is_header_detected() && !has_reported_header_) {
        layout_.separator ? watch_for_header(row, out) : watch_single_column(row, source, out);
    }
    // In a single column, `""` is how writers tell an empty value from an empty line.
    const bool is_quoted_value = keys_.size() == 1 && source.starts_with('"');
    if (row.is_empty() && !is_quoted_value &&
        (!keeps_empty_rows_ || row.cells.size() < named_width_))
        return;
    if (layout_.may_lack_quoting && row.has_needless_quotes &&
        !std::exchange(has_reported_quotes_, true))
        out.warnings.push_back(
            std::format("line {}: quotes around a cell are removed, here and below; {}", row.line,
                        quoting_remedy));
    if (row.has_space_after_quote && row.fault.empty() &&
        !std::exchange(has_reported_quotes_, true))
        out.warnings.push_back(std::format(
            "line {}: spaces and tabs after a closing quote are removed, here and below",
            row.line));
    std::string& body = bodies_.emplace_back();
    std::string fault = check_nul(source);
    if (fault.empty())
        fault = write_object(row, body).error_or("");
    if (spans_lines && row.fault != unclosed_quote && options_.quoting == csv_quoting::detected &&
        layout_.separator && joins_complete_rows(source, *layout_.separator, keys_.size())) {
        if (layout_.may_lack_quoting)
            fault = std::format("{}; {}", joined_rows, quoting_remedy);
        else
            out.warnings.push_back(
                std::format("line {}: {}; {}", row.line, joined_rows, quoting_remedy));
    }
    if (repeats_title && fault.empty())
        out.warnings.push_back(
            std::format("line {} becomes a task, although it repeats a line above the header; if "
                        "it is a title, publish joined files one by one",
                        row.line));
    out.records.push_back({.body = body,
                           .framed = source,
                           .at = dropped_ + offset,
                           .number = ++number_,
                           .line = row.line,
                           .fault = std::move(fault)});
}

void csv_reader::add_piece(std::size_t size, std::uint64_t line, bool ends, record_batch& out) {
    const std::size_t offset = std::exchange(taken_, taken_ + size);
    const bool begins = !std::exchange(is_in_large_row_, !ends);
    number_ += begins ? 1 : 0;
    out.records.push_back({.framed = std::string_view(buffer_).substr(offset, size),
                           .at = dropped_ + offset,
                           .number = number_,
                           .line = line,
                           .too_large = true,
                           .begins = begins,
                           .ends = ends});
}

/// Warns about a row that looks like the header of a further table: a row of words after an empty
/// row. There is no warning if another empty row follows, or if the two rows above and the row
/// below also consist of words.
void csv_reader::watch_for_header(const csv_row& row, record_batch& out) {
    const std::uint64_t previous = std::exchange(possible_header_line_, 0);
    const bool is_empty = row.is_empty();
    const bool follows_empty_row = std::exchange(follows_empty_row_, is_empty);
    if (is_empty)
        return;
    word_row_count_ = looks_like_header(row.cells) ? word_row_count_ + 1 : 0;
    const bool follows_header = previous != 0 && word_row_count_ < 4;
    has_reported_header_ = follows_header || row.line == layout_.second_header_line;
    if (has_reported_header_)
        out.warnings.push_back(std::format(
            "line {} becomes a task, although it looks like a header; if the lines "
            "above it are a title, give --header-line N; --header-line {} confirms the header",
            follows_header ? previous : row.line, layout_.header_line));
    else if (follows_empty_row && row.cells.size() > 1 && !row.cells[1].empty() &&
             word_row_count_ > 0 && std::ranges::none_of(row.cells, is_missing_value))
        possible_header_line_ = row.line;
}

/// Warns if a row has a separator although the file is read as a single column. Notes above a table
/// look like a single column if they fill the whole sample.
void csv_reader::watch_single_column(const csv_row& row, std::string_view source,
                                     record_batch& out) {
    has_reported_header_ = options_.columns.size() != 1 && !row.is_empty() &&
                           !source.starts_with('"') &&
                           source.find_first_of(usual_separators) != std::string_view::npos;
    if (has_reported_header_)
        out.warnings.push_back(
            std::format("line {0} has a separator, but rows are not split, because the header in "
                        "line {1} has none; if that line is a title, give --header-line N; "
                        "--header-line {1} confirms the header",
                        row.line, layout_.header_line));
}

/// True if it is too early for another attempt to find the layout. Each attempt reads the buffer
/// from its start, so a new attempt waits until the lines reported as missing have arrived.
bool csv_reader::lacks_lines(std::string_view chunk, more_input more) {
    const auto is_line_end = [](char each) { return each == '\n' || each == '\r'; };
    const auto added = static_cast<std::size_t>(std::ranges::count_if(chunk, is_line_end));
    missing_.count -= std::min(added, missing_.count);
    return missing_.count > 0 && more == more_input::expected &&
           buffer_.size() <= csv_sample_size_max;
}

/// Returns false if rows must be held back. Lines that looked like a single column when the input
/// paused may really be the title of a table. So rows that contain a separator are held until a
/// longer sample confirms the single column.
bool csv_reader::confirm_single_column(std::string_view chunk, more_input more, record_batch& out) {
    if (number_ >= sample_row_count || dropped_ > csv_sample_size_max || is_in_large_row_) {
        short_sample_.clear();
        return true;
    }
    short_sample_ += chunk;
    if (buffer_.find_first_of(usual_separators) == std::string::npos)
        return true;
    if (lacks_lines(chunk, more))
        return false;
    const auto found = find_layout(short_sample_, sample_line_, more, options_);
    const auto* const layout = std::get_if<csv_layout>(&found);
    missing_ = layout != nullptr ? missing_lines{} : std::get<missing_lines>(found);
    if (layout == nullptr || (layout->separator && layout->has_short_sample))
        return false;
    if (!layout->separator)
        return true;
    const bool has_header = !layout->fault && layout->header_line >= unparsed_line_;
    const std::uint64_t line = has_header ? layout->header_line : unparsed_line_;
    const std::string problem = std::format(
        "line {}: a table follows lines that became tasks of a single column when the input paused",
        line);
    out.fault =
        has_header
            ? make_resumable_fault(problem, std::format("--header-line {}", line))
            : input_fault{
                  problem,
                  "publish the rest as a file of its own, with a header and --header-line N"};
    return false;
}

void csv_reader::try_to_start(std::string_view chunk, more_input more, record_batch& out) {
    if (lacks_lines(chunk, more))
        return;
    const bool has_sample = skip_known_lines(more == more_input::none);
    if (sample_start_ > csv_sample_size_max) { // skipped lines must not fill the memory
        taken_ = sample_start_;
        unparsed_line_ = sample_line_;
        out.preamble = std::string_view(buffer_).substr(0, taken_);
    }
    if (!has_sample)
        return;
    auto found =
        find_layout(std::string_view(buffer_).substr(sample_start_), sample_line_, more, options_);
    if (auto* const layout = std::get_if<csv_layout>(&found))
        start(std::move(*layout), out);
    else
        missing_ = std::get<missing_lines>(found);
}

/// Skips `sep=;` and the lines before --header-line. Returns false if more text is needed.
bool csv_reader::skip_known_lines(bool is_last) {
    const std::uint64_t header_line = options_.header_line.value_or(1);
    while (sample_line_ == 1 || sample_line_ < header_line) {
        const std::string_view rest = std::string_view(buffer_).substr(sample_start_);
        const bool is_cut = rest.size() > csv_sample_size_max;
        csv_scanner lines({std::nullopt, csv_quoting::off}, sample_line_);
        const csv_row* const line =
            lines.scan(rest.substr(0, csv_sample_size_max), is_last && !is_cut);
        if (line == nullptr)
            return is_last || is_cut; // find_layout() reports the missing header
        const auto declared =
            sample_line_ == 1 ? parse_separator_line(line->cells.front()) : std::nullopt;
        if (!declared && sample_line_ >= header_line)
            break;
        if (!options_.separator)
            options_.separator = declared;
        sample_start_ += line->size;
        ++sample_line_;
    }
    return true;
}

void csv_reader::start(csv_layout layout, record_batch& out) {
    out.fault = std::move(layout.fault);
    if (out.fault)
        return;
    out.warnings = std::move(layout.warnings);
    taken_ = sample_start_ + layout.preamble_size;
    out.preamble = std::string_view(buffer_).substr(0, taken_);
    layout_ = std::move(layout);
    scanner_.emplace(dialect(), layout_.first_line);
    unparsed_line_ = layout_.first_line;
    missing_ = {};
    if (layout_.has_short_sample && !layout_.separator && is_header_detected())
        short_sample_ = buffer_.substr(sample_start_);
    if (dropped_ + sample_start_ <= csv_sample_size_max)
        remember_titles(out.preamble);
    header_ = csv_header(layout_.header);
    if (!options_.lacks_header && options_.columns.size() > 1)
        given_names_ = csv_header(options_.columns);
    for (const csv_column& each : layout_.columns) {
        append_json_string(keys_.emplace_back(), each.key);
        if (!each.name.empty() || options_.lacks_header)
            named_width_ = keys_.size();
    }
}

void csv_reader::remember_titles(std::string_view preamble) {
    csv_scanner lines({std::nullopt, csv_quoting::off}, 1);
    while (const csv_row* const line = lines.scan(preamble, true)) {
        if (line->line == layout_.header_line || line->line > sample_row_count)
            return;
        titles_.emplace_back(bare_line(preamble.substr(0, line->size)));
        preamble.remove_prefix(line->size);
    }
}

header_match csv_reader::match_header(const csv_row& row, std::string_view source) const {
    // In concatenated files a row can start with a byte order mark, which hides the opening quote
    // of the first cell. Such a row is scanned again without the mark.
    csv_scanner scanner(dialect(), row.line);
    const csv_row* const decoded =
        source.starts_with(utf8_mark) ? scanner.scan(source.substr(utf8_mark.size()), true) : &row;
    if (decoded == nullptr)
        return header_match::none;
    const header_match match = header_.compare(decoded->cells);
    if (match != header_match::none && !header_.has_only_numbers())
        return match;
    // A header of numbers, or the names of --columns, count as repeated only in the same order.
    const header_match keys =
        options_.columns.empty() ? match : given_names_.compare(decoded->cells);
    return keys == header_match::same_order ? keys : header_match::none;
}

/// Writes the row to `out` as a JSON object. *Errors*: returns what is wrong with the row.
std::expected<void, std::string> csv_reader::write_object(const csv_row& row,
                                                          std::string& out) const {
    if (!row.fault.empty())
        return std::unexpected(std::string(row.fault));
    if (row.cells.size() < named_width_ && !options_.allows_ragged_rows) {
        return std::unexpected(std::format(
            "the row has only {} of {} cells; give --ragged to treat the others as empty",
            row.cells.size(), named_width_));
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
            return std::unexpected(
                std::format("the row has a value in column {}, which has no name; quote cells that "
                            "contain the separator, or give --ragged or --columns",
                            number));
        }
        out += out.size() > 1 ? "," : "";
        has_key ? out.append(keys_[column]) : out.append("\"").append(number).append("\"");
        out += ':';
        if (!append_json_string(out, value))
            return std::unexpected(
                std::format("column {} is not UTF-8; {}", column + 1, encoding_remedy));
    }
    out += '}';
    return {};
}

} // namespace taskwire::tools
