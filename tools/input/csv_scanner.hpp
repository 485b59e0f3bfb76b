#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace taskwire::tools {

struct csv_row {
    std::vector<std::string> cells = {};
    std::size_t size = 0;        // bytes, including the line end
    std::uint64_t line = 0;      // where it starts
    std::string_view fault = {}; // "" if it is well-formed

    /// True for a line of white space, or of nothing but separators.
    bool is_empty() const;
};

/// Splits text into rows and cells, as RFC 4180 describes. Rows end in LF, CRLF or CR. A quote is
/// special only at the start of a cell. It looks at each byte once, however the text is cut.
class csv_scanner {
  public:
    /// Without a separator, each row has one cell. `line` is the number of the first line.
    csv_scanner(std::optional<char> separator, std::uint64_t line)
        : separator_(separator), line_(line) {}

    /// Returns the row at the start of `text`, or null if it is incomplete. In that case the next
    /// call must get the same text with more appended. The row is valid until the next call.
    const csv_row* scan(std::string_view text, bool is_last);

    /// Where the row that is being scanned starts.
    std::uint64_t row_line() const { return row_.line; }
    std::uint64_t next_line() const { return line_; }

  private:
    enum class place { before_row, cell_start, unquoted, quoted, after_quote };

    void take(char next);
    const csv_row* end_row();

    std::optional<char> separator_;
    std::uint64_t line_;
    place place_ = place::before_row;
    csv_row row_;
};

} // namespace taskwire::tools
