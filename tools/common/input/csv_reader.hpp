#pragma once

#include <common/input/csv_header.hpp>
#include <common/input/csv_layout.hpp>
#include <common/input/csv_scanner.hpp>
#include <common/input/record.hpp>

#include <cstddef>
#include <cstdint>
#include <deque>
#include <expected>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace taskwire::tools {

/// Turns the rows of a CSV file in UTF-8 into JSON objects. It does no I/O, and once it knows the
/// layout, it holds at most one incomplete row.
class csv_reader {
  public:
    /// A row of more than `size_max` bytes is passed on in pieces, as too large.
    csv_reader(csv_options options, bool keeps_empty_rows, std::size_t size_max)
        : options_(std::move(options)), keeps_empty_rows_(keeps_empty_rows), size_max_(size_max) {}

    /// Adds the rows that `chunk` completes to `out`. Once `out` has a fault, further text is only
    /// reported in `out.unparsed`.
    void read(std::string_view chunk, more_input more, record_batch& out);

  private:
    void try_to_start(std::string_view chunk, more_input more, record_batch& out);
    bool lacks_lines(std::string_view chunk, more_input more);
    bool confirm_single_column(std::string_view chunk, more_input more, record_batch& out);
    void remember_titles(std::string_view preamble);
    bool skip_known_lines(bool is_last);
    void start(csv_layout layout, record_batch& out);
    void read_rows(csv_scanner& scanner, bool is_last, record_batch& out);
    void report_unparsed(bool is_last, record_batch& out);
    void add_row(const csv_row& row, bool spans_lines, record_batch& out);
    void add_piece(std::size_t size, std::uint64_t line, bool ends, record_batch& out);
    void watch_for_header(const csv_row& row, record_batch& out);
    void watch_single_column(const csv_row& row, std::string_view source, record_batch& out);
    header_match match_header(const csv_row& row, std::string_view source) const;
    csv_dialect dialect() const {
        return {layout_.separator, options_.quoting, layout_.is_r_table};
    }
    bool is_header_detected() const { return !options_.header_line && !options_.lacks_header; }
    std::expected<void, std::string> write_object(const csv_row& row, std::string& out) const;

    csv_options options_;
    bool keeps_empty_rows_;
    std::size_t size_max_;
    missing_lines missing_;
    std::size_t sample_start_ = 0;  // the sample's offset in buffer_
    std::uint64_t sample_line_ = 1; // the line at sample_start_
    csv_layout layout_;
    /// The sample that suggested a single column when the input paused. Later input is appended.
    std::string short_sample_;
    std::vector<std::string> titles_; // the first lines above the header, including `sep=;`
    csv_header header_;
    csv_header given_names_;             // the names of --columns
    std::optional<csv_scanner> scanner_; // set once the layout is known
    std::vector<std::string> keys_;      // the columns' keys, as JSON strings
    std::size_t named_width_ = 0;        // the number of cells that a row must have
    bool is_in_large_row_ = false;
    bool follows_empty_row_ = false;
    /// The line of the previous row if that row may be a header, or 0.
    std::uint64_t possible_header_line_ = 0;
    std::uint64_t word_row_count_ = 0; // consecutive rows that could be headers
    bool has_reported_header_ = false;
    bool has_reported_quotes_ = false;
    std::string buffer_;
    std::size_t taken_ = 0;           // bytes of buffer_ that have been passed on
    std::uint64_t dropped_ = 0;       // bytes of the stream before buffer_
    std::uint64_t unparsed_line_ = 1; // the line at taken_
    std::uint64_t number_ = 0;
    std::deque<std::string> bodies_; // owns the bodies of the last batch
};

} // namespace taskwire::tools
