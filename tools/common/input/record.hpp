#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace taskwire::tools {

/// What follows a chunk of input.
enum class more_input {
    expected,
    paused,    // nothing has come for a while: a reader should decide with what it has
    abandoned, // it will not be read: a reader must hold back no complete record
    none,
};

/// What follows a read that has returned `size` bytes.
constexpr more_input more_after(std::size_t size) {
    return size == 0 ? more_input::none : more_input::expected;
}

/// One task of the input, or a piece of one that is too large.
struct record {
    std::string_view body = {}; // not valid if it is too large
    /// The bytes that give the same task when they are read again, including the delimiter.
    std::string_view framed = {};
    std::uint64_t at = 0;     // the offset of `framed` in the concatenation of all records
    std::uint64_t number = 0; // of the record, from 1, without skipped empty ones
    std::uint64_t line = 0;   // where it starts, as an editor shows it
    bool too_large = false;
    bool begins = true;               // `framed` is the first piece
    bool ends = true;                 // `framed` is the last piece
    std::string fault = {};           // why it cannot be a task; "" if it can
    std::uint64_t number_in_line = 1; // among the records that start in that line
};

/// Why the rest of the input cannot be read.
struct input_fault {
    std::string problem;
    std::string remedy;
    std::string resume_options = {}; // the options to resume the input at a second header
};

/// What a reader has found in one chunk of its input.
/// *Lifetimes*: the views are valid until the reader gets the next chunk. All `framed` views point
/// into one buffer, in order.
struct record_batch {
    std::string_view preamble = {}; // more of what precedes the first record, such as a CSV header
    std::vector<record> records = {};
    std::vector<std::string> warnings = {};
    std::optional<input_fault> fault = {}; // after these records
    /// Whole lines after the records that have been read, but not parsed: all of an incomplete CSV
    /// sample, or the rest after a fault.
    std::string_view unparsed = {};
    std::uint64_t unparsed_at = 0;   // like record::at
    std::uint64_t unparsed_line = 1; // where it starts

    void clear() {
        preamble = {};
        unparsed = {};
        records.clear();
        warnings.clear();
    }
};

} // namespace taskwire::tools
