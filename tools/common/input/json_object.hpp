#pragma once

#include <taskwire/table.hpp>

#include <algorithm>
#include <cstddef>
#include <forward_list>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace taskwire::tools {

/// What is wrong with a line of JSON.
struct line_fault {
    std::size_t at = 0; // bytes before the place
    std::string text;
    bool is_too_large = false; // the line may be well-formed
    bool is_record = false;    // it looks like the user's own JSON, not like a task with a body
};

/// A member of a JSON object. *Lifetimes*: it refers to the line, and to its json_object.
struct json_member {
    std::string_view name = {};
    std::size_t at = 0;           // bytes before its name
    std::string_view source = {}; // the value as it is written
    std::string_view text = {};   // of a string
    table_view fields = {};       // of the object `headers`

    bool is_string() const { return source.starts_with('"'); }
    bool is_object() const { return source.starts_with('{'); }
    bool is_number() const { return source[0] == '-' || (source[0] >= '0' && source[0] <= '9'); }
};

/// The members of an object, and the storage for their decoded names and values.
class json_object {
  public:
    std::vector<json_member> members;

    /// The first member of that name; null if there is none.
    json_member* find(std::string_view name) {
        const auto found = std::ranges::find(members, name, &json_member::name);
        return found == members.end() ? nullptr : &*found;
    }

    /// The view lives until clear().
    std::string_view keep(std::string_view bytes) { return kept_.emplace_front(bytes); }
    table_view keep(table_view fields) { return table_view::of_validated(keep(fields.bytes())); }
    void clear() {
        members.clear();
        kept_.clear();
    }

  private:
    std::forward_list<std::string> kept_;
};

/// Has `out` hold the members of the one object that a line is, with their places. It builds no
/// tree and does not recurse, however deep the values are. It stops early at headers that are far
/// too large for a frame of `frame_max` bytes.
std::optional<line_fault> split_object(std::string_view line, std::size_t frame_max,
                                       json_object& out);

/// The same for an object that is not a task: any number of members, and none is special.
std::optional<line_fault> split_fields(std::string_view text, json_object& out);

/// The same for an object or an array. The name of an element is its index.
std::optional<line_fault> split_container(std::string_view text, json_object& out);

/// The column of that byte, in characters and from 1.
std::size_t column_of(std::string_view line, std::size_t at);

} // namespace taskwire::tools
