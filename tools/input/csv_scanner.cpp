#include <input/csv_scanner.hpp>

#include <algorithm>

namespace taskwire::tools {

namespace {

constexpr std::size_t cell_count_max = 65'536; // four times what a spreadsheet can have

} // namespace

bool csv_row::is_empty() const {
    if (!fault.empty())
        return false;
    return cells.size() == 1 ? cells.front().find_first_not_of(" \t") == std::string::npos
                             : std::ranges::all_of(cells, &std::string::empty);
}

const csv_row* csv_scanner::scan(std::string_view text, bool is_last) {
    if (text.empty())
        return nullptr;
    if (place_ == place::before_row) {
        row_.cells.assign(1, {});
        row_.size = 0;
        row_.line = line_;
        row_.fault = {};
        place_ = place::cell_start;
    }
    while (row_.size < text.size()) {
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
        row_.fault = "a quote is not closed before the end of the input";
    return end_row();
}

void csv_scanner::take(char next) {
    if (place_ == place::quoted && next == '"') {
        place_ = place::after_quote;
    } else if (place_ == place::quoted || (place_ == place::after_quote && next == '"')) {
        row_.cells.back() += next;
        place_ = place::quoted;
    } else if (next == separator_) {
        if (row_.cells.size() < cell_count_max)
            row_.cells.emplace_back();
        else
            row_.fault = "the row has more than 65 536 cells";
        place_ = place::cell_start;
    } else if (place_ == place::cell_start && next == '"') {
        place_ = place::quoted;
    } else {
        if (place_ == place::after_quote)
            row_.fault = R"(text follows a closing quote; write "" for a quote inside a cell)";
        row_.cells.back() += next;
        place_ = place::unquoted;
    }
}

const csv_row* csv_scanner::end_row() {
    place_ = place::before_row;
    return &row_;
}

} // namespace taskwire::tools
