#pragma once

#include <common/input/record.hpp>

#include <cstdint>
#include <limits>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace taskwire::tools {

/// How a byte stream is cut into tasks.
enum class framing {
    lines,     // at \n or \r\n; a UTF-8 mark at the beginning is no part of the first line
    null,      // at NUL
    delimiter, // at a string of the user's
    whole,     // not at all
};

struct record_options {
    framing cut = framing::lines;
    std::string delimiter = {}; // for framing::delimiter; not empty
    bool keep_empty = false;
    std::uint64_t size_max = std::numeric_limits<std::uint64_t>::max();
    bool skip_blank = false; // records of nothing but white space
};

/// A splitter that cuts a stream that comes in pieces of any size into records.
/// *Use*: feed() or finish(), then next() until it returns nothing; the last record needs no
/// delimiter. It is binary-safe, holds at most one partial record and the records not yet taken,
/// and looks at each byte a bounded number of times.
/// *Lifetimes*: the bytes of a record live until the next call of feed().
class record_splitter {
  public:
    explicit record_splitter(record_options options);

    void feed(std::string_view chunk);
    void finish() { finished_ = true; }
    std::optional<record> next();

    /// Why the input cannot be read as lines. Call it after feed() or finish(), before next(): it
    /// finds a fault only while no record has been taken.
    std::optional<input_fault> check_text() const;

    /// The input that no record has taken yet.
    std::string_view held() const { return std::string_view(buffer_).substr(begin_); }
    /// Bytes held: stop feeding while it is large and next() still returns records.
    std::size_t buffered() const { return buffer_.size() - begin_; }

  private:
    std::optional<record> take(std::size_t size, std::size_t delimiter_size);
    std::optional<record> take_last();
    record take_piece(std::size_t size, bool ends);
    bool is_hopeless(std::uint64_t held) const;

    record_options options_;
    std::string buffer_;
    std::size_t begin_ = 0;     // of the first record not yet taken
    std::size_t scanned_ = 0;   // no delimiter begins between begin_ and here
    std::uint64_t dropped_ = 0; // bytes of the stream before buffer_
    std::uint64_t number_ = 0;
    std::uint64_t line_ = 0;
    bool finished_ = false;
    bool ended_ = false;  // the last record is out
    bool is_cut_ = false; // the rest of a record that is too large is still to come
};

/// A warning if a line has a carriage return, which suggests another framing; otherwise "".
std::string_view line_warning(std::string_view line);

/// `body` as it stands in a stream that is cut so.
std::string add_frame(const std::string& body, const record_options& options);

/// True if `bodies` come out of such a stream as they went in. A line break in one of them, for
/// example, makes two lines.
bool survive_framing(const std::vector<std::string>& bodies, const record_options& options);

} // namespace taskwire::tools
