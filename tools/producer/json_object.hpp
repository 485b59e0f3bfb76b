#pragma once

#include <taskwire/table.hpp>

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace taskwire::tools::producer {

/// What is wrong with a line of JSON.
struct line_fault {
    std::size_t at = 0; // bytes before the place
    std::string text;
};

/// A member of a JSON object. *Lifetimes*: `source` refers to the line.
struct json_member {
    std::string name = {};
    std::size_t at = 0;           // bytes before its name
    std::string_view source = {}; // the value as it is written
    std::string text = {};        // of a string
    table fields = {};            // of the object `headers`

    bool is_string() const { return source.starts_with('"'); }
    bool is_object() const { return source.starts_with('{'); }
    bool is_number() const { return source[0] == '-' || (source[0] >= '0' && source[0] <= '9'); }
};

/// Has `out` hold the members of the one object that a line is, with their places. It builds no
/// tree and does not recurse, however deep the values are.
std::optional<line_fault> split_object(std::string_view line, std::vector<json_member>& out);

/// The column of that byte, in characters and from 1.
std::size_t column_of(std::string_view line, std::size_t at);

} // namespace taskwire::tools::producer
