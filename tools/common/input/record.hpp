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
    paused,    // no input for a while: a reader should decide from the text so far
    abandoned, // the rest will not be read: a reader must hold back no complete record
    none,
};

/// Returns what follows a read of `size` bytes: 0 bytes mean the end of the input.
constexpr more_input more_after(std::size_t size) {
    return size == 0 ? more_input::none : more_input::expected;
}

/// One task of the input, or a piece of one that is too large.
struct record {
    std::string_view body = {}; // not valid if too_large is set
    /// The bytes that give the same task when they are read again, including the delimiter.
    std::string_view framed = {};
    std::uint64_t at = 0;     // the offset of `framed` in the concatenation of all records
    std::uint64_t number = 0; // counts records from 1, without skipped empty records
    std::uint64_t line = 0;   // the line where the record starts, as an editor counts lines
    bool too_large = false;
    bool begins = true;               // `framed` is the first piece
    bool ends = true;                 // `framed` is the last piece
    std::string fault = {};           // why the record cannot be a task, or ""
    std::uint64_t number_in_line = 1; // the position among the records that start in `line`
};

/// Why the rest of the input cannot be read.
struct input_fault {
    std::string problem;
    std::string remedy;
    std::string resume_options = {}; // the options to resume the input at a second header
};

/// The message for a NUL byte in a line, row or record.
inline constexpr std::string_view nul_problem = "the input contains a NUL byte";
inline constexpr std::string_view nul_remedy =
    "if it is UTF-16, convert it with iconv, or give --csv or --records with --encoding utf-16le "
    "or utf-16be; if it comes from -print0, give -0; otherwise remove the byte, or give "
    R"(-d '\n' for plain binary lines)";

/// Returns the fault of a record whose source contains a NUL byte, or else "".
inline std::string check_nul(std::string_view source) {
    if (!source.contains('\0'))
        return {};
    return std::string(nul_problem).append("; ").append(nul_remedy);
}

/// The fault for a NUL byte near the start of the input. The whole input is refused, because it
/// would be split into records at the wrong places.
inline input_fault describe_nul() {
    return {std::string(nul_problem), std::string(nul_remedy)};
}

/// What a reader has found in one chunk of its input.
/// *Lifetimes*: the views are valid until the reader gets the next chunk. All `framed` views point
/// into one buffer, in order.
struct record_batch {
    /// The next part of the text before the first record, such as a CSV header.
    std::string_view preamble = {};
    std::vector<record> records = {};
    std::vector<std::string> warnings = {};
    std::optional<input_fault> fault = {}; // an error that follows `records` in the input
    /// Whole lines that follow `records` and have been read but not parsed: an incomplete CSV
    /// sample, or the input after a fault.
    std::string_view unparsed = {};
    std::uint64_t unparsed_at = 0;   // the offset of `unparsed`, counted like record::at
    std::uint64_t unparsed_line = 1; // the line where `unparsed` starts

    void clear() {
        preamble = {};
        unparsed = {};
        records.clear();
        warnings.clear();
    }
};

} // namespace taskwire::tools
