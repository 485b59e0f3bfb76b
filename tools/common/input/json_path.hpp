#pragma once

#include <common/input/record.hpp>

#include <cstddef>
#include <cstdint>
#include <expected>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace taskwire::tools {

/// Selects a member of an object, or an element of an array.
struct json_step {
    std::string name = {};
    std::optional<std::size_t> index = {};
};
using json_path = std::vector<json_step>;

/// Parses a path such as `.data.items` or `.pages[0]."a.b"`. `.` is the empty path.
/// *Errors*: returns what is wrong.
std::expected<json_path, std::string> parse_json_path(const std::string& text);

/// The text to put around a record to make it the only element of the array at a path. For
/// `.items`, `before` is `{"items":[` and `after` is `]}`.
struct json_wrapper {
    std::string before;
    std::string after;
};
json_wrapper wrapper_for(const json_path& path);

/// Finds the array at a path, in each document of a stream. The finder tracks only strings and
/// brackets, and its memory does not grow with the skipped text.
class json_path_finder {
  public:
    explicit json_path_finder(json_path path) : path_(std::move(path)) {}

    /// Takes the next byte. Returns true if the byte opens the array: the caller then reads the
    /// array, including its closing bracket. Do not call take() again once `fault` is set.
    bool take(char next, std::uint64_t line, std::optional<input_fault>& fault);

    bool is_in_document() const { return depth_ > 0; }
    std::uint64_t document_line() const { return document_line_; }

  private:
    bool start_selected_value(char next, std::optional<input_fault>& fault);
    void take_name();
    input_fault describe_missing() const;

    json_path path_;
    std::size_t depth_ = 0;
    std::size_t matched_ = 0; // how many of the open objects and arrays are on the path
    std::size_t index_ = 0;   // the current element of the innermost matched array
    std::string other_names_; // the keys of the innermost matched object, for an error
    std::string string_;      // the start of the last string, with its escapes
    std::uint64_t document_line_ = 0;
    bool is_selected_ = false; // the next value is on the path
    bool is_found_ = false;    // the array has been found in this document
    bool is_in_string_ = false;
    bool is_escaped_ = false;
};

constexpr bool is_json_space(char each) {
    return each == ' ' || each == '\n' || each == '\r' || each == '\t';
}

} // namespace taskwire::tools
