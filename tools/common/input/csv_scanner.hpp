#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace taskwire::tools {

enum class csv_quoting {
    detected, // like `on`, but spaces may surround a quoted cell, and doubtful quotes are reported
    on,       // as in RFC 4180
    off,      // a quote is an ordinary character
};

struct csv_dialect {
    std::optional<char> separator = {}; // none for a single column
    csv_quoting quoting = csv_quoting::detected;
    bool has_escapes = false; // \" is a quote in a quoted cell, as R writes it
};

struct csv_row {
    std::vector<std::string> cells = {};
    std::size_t size = 0;               // bytes, including the line end
    std::uint64_t line = 0;             // the line where the row starts
    std::string_view fault = {};        // "" if the row is well-formed
    bool has_needless_quotes = false;   // a cell is quoted that no spreadsheet would quote
    bool has_space_after_quote = false; // a space or tab after a closing quote was dropped

    /// True for a line of white space, or of nothing but separators.
    bool is_empty() const;
};

/// Splits text into rows and cells, as RFC 4180 describes. Rows end in LF, CRLF or CR. Each byte is
/// scanned once, however the text is divided into chunks.
class csv_scanner {
  public:
    /// `line` is the number of the first line.
    csv_scanner(csv_dialect dialect, std::uint64_t line) : dialect_(dialect), line_(line) {}

    /// Returns the row at the start of `text`, or null if it is incomplete. In that case the next
    /// call must get the same text with more appended. The row is valid until the next call.
    const csv_row* scan(std::string_view text, bool is_last);

    /// Frees the cells of an incomplete row, and returns the number of bytes scanned in that row.
    /// The next call of scan() must get the text after those bytes, and only finds where the row
    /// ends.
    std::size_t discard();

    /// The line on which the current row starts.
    std::uint64_t row_line() const { return row_.line; }
    std::uint64_t next_line() const { return line_; }

  private:
    enum class place {
        before_row,
        cell_start,
        unquoted,
        quoted,
        after_quote,
        after_cell,    // spaces or tabs have followed the closing quote
        padding,       // spaces at the start of a cell
        padded_open,   // a quote has followed the padding, and the number of quotes is odd
        padded_closed, // like padded_open, but the number of quotes is even
    };

    void take(char next);
    void take_text(char next);
    void end_cell();
    void end_padded_quote();
    const csv_row* end_row();

    csv_dialect dialect_;
    std::uint64_t line_;
    place place_ = place::before_row;
    bool follows_backslash_ = false;
    bool has_quoted_cells_ = false; // some row so far has had a quoted cell
    csv_row row_;
};

/// True if the row in `source` spans several lines, each of which would be a complete row of
/// `cell_count` cells by itself. That suggests that stray quotes have joined separate rows.
bool joins_complete_rows(std::string_view source, char separator, std::size_t cell_count);

/// The fault of a row whose open quote has swallowed the rest of the input.
inline constexpr std::string_view unclosed_quote =
    "a quote is not closed before the end of the input";

} // namespace taskwire::tools
