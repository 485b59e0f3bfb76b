#include <common/input/csv_scanner.hpp>

#include <algorithm>
#include <utility>

namespace taskwire::tools {

namespace {

constexpr std::size_t cell_count_max = 65'536; // four times a spreadsheet's column limit

constexpr std::string_view doubtful_padded_quote =
    "a quote after a space does not enclose its cell; if it is part of the value, give --quoting "
    "on";

/// Returns the value of a quoted cell that has spaces around its quotes, or nothing if the quotes
/// do not enclose the whole value.
std::optional<std::string> unquote_padded(std::string_view cell) {
    const std::size_t last = cell.find_last_not_of(' ');
    std::string value;
    for (std::size_t offset = cell.find('"') + 1; offset < last; ++offset) {
        if (cell[offset] == '"') {
            if (cell[++offset] != '"')
                return std::nullopt;
        }
        value += cell[offset];
    }
    return value;
}

/// The start of `text` that can neither end a cell nor change how it is read.
std::string_view plain_prefix(std::string_view text, char separator) {
    const auto is_special = [separator](char each) {
        return each == separator || each == '"' || each == '\\' || each == '\n' || each == '\r';
    };
    return {text.begin(), std::ranges::find_if(text, is_special)};
}

} // namespace

bool csv_row::is_empty() const {
    if (!fault.empty())
        return false;
    return cells.size() == 1 ? cells.front().find_first_not_of(" \t") == std::string::npos
                             : std::ranges::all_of(cells, &std::string::empty);
}

const csv_row* csv_scanner::scan(std::string_view text, bool is_last) {
    if (text.empty() && place_ == place::before_row)
        return nullptr;
    if (place_ == place::before_row) {
        row_.cells.assign(1, {});
        row_.size = 0;
        row_.line = line_;
        row_.fault = {};
        row_.has_needless_quotes = false;
        row_.has_space_after_quote = false;
        place_ = place::cell_start;
    }
    while (row_.size < text.size()) {
        if (place_ == place::unquoted || place_ == place::quoted) {
            const auto plain =
                plain_prefix(text.substr(row_.size), dialect_.separator.value_or('\n'));
            row_.cells.back() += plain;
            row_.size += plain.size();
            follows_backslash_ = follows_backslash_ && plain.empty();
            if (row_.size == text.size())
                break;
        }
        const char next = text[row_.size];
        if (next == '\r' && row_.size + 1 == text.size() && !is_last)
            return nullptr; // LF may follow
        ++row_.size;
        const bool is_line_break = next == '\n' || next == '\r';
        const bool ends_line =
            next == '\n' || (is_line_break && !text.substr(row_.size).starts_with('\n'));
        line_ += ends_line ? 1 : 0;
        if (!is_line_break || place_ == place::quoted)
            take(next);
        else if (ends_line)
            return end_row();
    }
    if (!is_last)
        return nullptr;
    if (place_ == place::quoted)
        row_.fault = unclosed_quote;
    return end_row();
}

std::size_t csv_scanner::discard() {
    row_.cells = std::vector<std::string>(1);
    return std::exchange(row_.size, 0);
}

void csv_scanner::take(char next) {
    const bool is_escaped = dialect_.has_escapes && std::exchange(follows_backslash_, next == '\\');
    if (place_ == place::quoted && next == '"' && is_escaped) {
        if (!row_.cells.back().empty()) // discard() may have taken the backslash
            row_.cells.back().back() = next;
    } else if (place_ == place::quoted && next == '"') {
        place_ = place::after_quote;
    } else if (place_ == place::quoted || (place_ == place::after_quote && next == '"')) {
        row_.cells.back() += next;
        place_ = place::quoted;
    } else if (next == dialect_.separator && place_ != place::padded_open) {
        end_cell();
        if (row_.cells.size() < cell_count_max)
            row_.cells.emplace_back();
        else
            row_.fault = "the row has more than 65 536 cells";
        place_ = place::cell_start;
    } else if (place_ == place::cell_start && next == '"' && dialect_.quoting != csv_quoting::off) {
        place_ = place::quoted;
    } else {
        take_text(next);
    }
}

void csv_scanner::take_text(char next) {
    const bool may_pad =
        dialect_.quoting == csv_quoting::detected && dialect_.separator.value_or('\t') != '\t';
    const bool is_closed = place_ == place::after_quote || place_ == place::after_cell;
    if (is_closed && may_pad && (next == ' ' || next == '\t')) {
        place_ = place::after_cell;
        row_.has_space_after_quote = true;
        return;
    }
    row_.cells.back() += next;
    if (is_closed) {
        row_.fault = R"(text follows a closing quote; write "" for a quote inside a cell, )"
                     R"(or give --quoting off)";
        place_ = place::unquoted;
    } else if (place_ == place::cell_start) {
        place_ = next == ' ' && may_pad ? place::padding : place::unquoted;
    } else if (place_ == place::padding && next != ' ') {
        place_ = next == '"' ? place::padded_open : place::unquoted;
    } else if (place_ != place::unquoted && next == '"') {
        place_ = place_ == place::padded_open ? place::padded_closed : place::padded_open;
    }
}

/// A cell that starts with spaces is stored verbatim, and is unquoted here, because only its end
/// shows whether it is quoted.
void csv_scanner::end_cell() {
    std::string& cell = row_.cells.back();
    has_quoted_cells_ = has_quoted_cells_ || place_ == place::after_quote ||
                        place_ == place::after_cell || place_ == place::padded_closed;
    if (place_ == place::after_quote) {
        row_.has_needless_quotes =
            row_.has_needless_quotes || cell.find_first_of("\t\r\n\",;") == std::string::npos;
    } else if (place_ == place::padded_closed && cell.contains('"')) {
        if (auto value = unquote_padded(cell))
            cell = *std::move(value);
        else if (std::ranges::count(cell, dialect_.separator.value_or('\n')) > 0)
            row_.fault = doubtful_padded_quote;
    }
}

/// Handles a quote that follows leading spaces and is still open at the end of the line. The quote
/// is taken as an ordinary character, unless the file quotes other cells. In that case the cell may
/// continue in the next line, so the row gets a fault.
void csv_scanner::end_padded_quote() {
    std::string& cell = row_.cells.back();
    const std::size_t end = std::min(cell.find(dialect_.separator.value_or('\n')), cell.size());
    const std::string rest = cell.substr(end);
    if (has_quoted_cells_ || rest.contains('"')) {
        row_.fault = doubtful_padded_quote;
        return;
    }
    cell.resize(end);
    place_ = place::unquoted;
    for (const char next : rest)
        take(next);
}

const csv_row* csv_scanner::end_row() {
    if (place_ == place::padded_open)
        end_padded_quote();
    end_cell();
    place_ = place::before_row;
    return &row_;
}

bool joins_complete_rows(std::string_view source, char separator, std::size_t cell_count) {
    std::size_t line_count = 0;
    while (!source.empty()) {
        const std::string_view line = source.substr(0, source.find_first_of("\r\n"));
        source.remove_prefix(std::min(line.size() + 1, source.size()));
        if (line.empty())
            continue;
        if (static_cast<std::size_t>(std::ranges::count(line, separator)) + 1 != cell_count)
            return false;
        ++line_count;
    }
    return line_count > 1 && cell_count > 1;
}

} // namespace taskwire::tools
