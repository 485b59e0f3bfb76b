#pragma once

#include <common/encoding/text_decoder.hpp>
#include <common/input/csv_reader.hpp>
#include <common/input/json_record_reader.hpp>
#include <common/input/records.hpp>

#include <optional>
#include <string>
#include <string_view>

namespace taskwire::tools {

enum class input_format {
    plain, // each record is a body
    jsonl, // each line is a JSON object that describes a task; see json_task_reader
    csv,
    json_records,
};

struct input_options {
    input_format format = input_format::plain;
    record_options records = {};
    csv_options csv = {};
    /// The encoding of CSV and JSON records. A byte order mark overrides this setting.
    text_encoding encoding = text_encoding::utf8;
    bool suggests_format = true; // warn if plain lines look like CSV or JSON
    std::optional<json_path> records_at = {};
    /// A CSV row or JSON record can be longer than the body made from it, so a reader buffers this
    /// many bytes more than `records.size_max`.
    std::size_t size_margin = std::size_t{64} * 1024;

    /// True if bodies are converted from rows or JSON values, and are not plain slices of the
    /// input.
    bool is_structured() const {
        return format == input_format::csv || format == input_format::json_records;
    }
};

/// Turns a stream in any of the formats into records. It does no I/O.
class input_reader {
  public:
    explicit input_reader(const input_options& options);

    /// The result is valid until the next call. After a fault, further calls only extend the
    /// batch's `unparsed` text, and are allowed only if that text is not empty.
    const record_batch& read(std::string_view chunk, more_input more);

  private:
    void read_plain(std::string_view chunk, bool is_last);
    void warn_about_lines(bool is_last);
    void read_structured(std::string_view chunk, more_input more);

    input_options options_;
    record_splitter plain_;
    csv_reader csv_;
    json_record_reader json_;
    std::optional<text_decoder> decoder_;
    std::string start_;      // the first bytes, kept until the encoding is known
    std::string first_line_; // kept until the second line arrives
    bool has_warned_ = false;
    record_batch batch_;
};

} // namespace taskwire::tools
