#pragma once

#include <input/record.hpp>

#include <cstddef>
#include <cstdint>
#include <deque>
#include <string>
#include <string_view>
#include <vector>

namespace taskwire::tools {

/// Splits a stream of JSON in UTF-8 into records: the elements of each top-level array, and all
/// other top-level values. A body is the record without its white space, so numbers and the order
/// of members stay as they are written. The body of a string is its text. `framed` is one line.
/// It only finds where records end; nlohmann-json checks them. It does no I/O, and holds at most
/// one incomplete record.
class json_record_reader {
  public:
    /// Adds the records that `chunk` completes to `out`. Do not call it again after a fault.
    void read(std::string_view chunk, bool is_last, record_batch& out);

  private:
    void take_between_records(char next, record_batch& out);
    bool ends_before(char next) const;
    void take(char next, record_batch& out);
    void end_record(record_batch& out, bool is_cut_short = false);
    void finish(record_batch& out);

    // the record that is being read
    std::string source_; // empty between records
    std::string compact_;
    std::uint64_t first_line_ = 0;
    std::size_t depth_ = 0;
    bool is_in_string_ = false;
    bool is_escaped_ = false;

    std::uint64_t line_ = 1;
    std::uint64_t number_ = 0;
    std::uint64_t array_line_ = 0; // where the open top-level array starts; 0 if there is none
    std::uint64_t array_count_ = 0;
    std::size_t mark_size_ = 0; // bytes of a byte order mark that have been skipped
    char previous_ = '\0';
    bool may_wrap_array_ = false; // the first record is an object with an array of objects

    // the last batch
    std::deque<std::string> bodies_;
    std::string lines_;
    std::uint64_t dropped_ = 0; // bytes of all earlier lines
};

} // namespace taskwire::tools
