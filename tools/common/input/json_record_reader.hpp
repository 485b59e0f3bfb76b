#pragma once

#include <common/input/json_path.hpp>
#include <common/input/record.hpp>

#include <cstddef>
#include <cstdint>
#include <deque>
#include <string>
#include <string_view>
#include <vector>

namespace taskwire::tools {

/// Splits a stream of JSON in UTF-8 into records: the elements of each top-level array, and all
/// other top-level values. A body is the record without its white space, so numbers and the order
/// of members stay as they are written. The body of a string is its text. record::framed holds the
/// record as one line.
/// The reader only finds where records end; nlohmann-json validates them. The reader does no I/O,
/// and holds at most one incomplete record.
class json_record_reader {
  public:
    /// With a `path`, the records are the elements of the array at that path in each top-level
    /// value. A record of more than `size_max` bytes without white space is passed on in pieces, as
    /// too large.
    json_record_reader(const std::optional<json_path>& path, std::size_t size_max)
        : has_path_(path.has_value()),
          finder_(path.value_or(json_path{})),
          wrapper_(wrapper_for(path.value_or(json_path{}))),
          size_max_(size_max) {}

    /// Adds the records that `chunk` completes to `out`. Do not call it again after a fault.
    void read(std::string_view chunk, more_input more, record_batch& out);

  private:
    void take_between_records(char next, record_batch& out);
    bool ends_before(char next) const;
    void take(char next, record_batch& out);
    bool is_too_large() const;
    void end_record(record_batch& out, bool is_cut_short = false);
    void end_held_record(char next, record_batch& out);
    void split_lines(record_batch& out);
    record& add_record(std::uint64_t line, record_batch& out);
    bool needs_wrapper() const;
    void add_value(std::string fault, record_batch& out);
    void add_piece(bool ends, record_batch& out);
    void add_leading_nulls(record_batch& out);
    void finish(record_batch& out);

    bool has_path_;
    json_path_finder finder_;
    json_wrapper wrapper_;
    std::size_t size_max_;

    // the record that is being read
    bool is_in_record_ = false;
    bool is_held_ = false;    // the record is complete, but a comma or bracket must follow
    bool has_pieces_ = false; // the record is too large, and its start has been passed on
    bool are_pieces_wrapped_ = false;
    char last_token_ = '\0';      // the record's last byte that is not white space
    std::uint64_t last_line_ = 0; // the line of last_token_
    std::string source_;
    std::string compact_;
    std::uint64_t first_line_ = 0;
    std::size_t depth_ = 0;
    bool is_in_string_ = false;
    bool is_escaped_ = false;

    std::uint64_t line_ = 1;
    std::uint64_t number_ = 0;
    std::uint64_t previous_line_ = 0; // the line where the previous record starts
    std::uint64_t number_in_line_ = 0;
    /// The lines of top-level nulls, which are held back until another kind of record arrives.
    std::vector<std::uint64_t> null_lines_;
    std::uint64_t array_line_ = 0; // the line where the open array of records starts, or 0
    std::uint64_t array_count_ = 0;
    std::uint64_t byte_count_ = 0;
    std::size_t bom_size_ = 0; // bytes of a byte order mark that have been skipped
    char previous_ = '\0';
    bool may_wrap_array_ = false; // the first record is an object with an array of objects

    // the last batch
    std::deque<std::string> bodies_;
    std::string lines_;
    std::uint64_t dropped_ = 0; // the total size of lines_ in all earlier batches
};

} // namespace taskwire::tools
