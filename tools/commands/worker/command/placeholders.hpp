#pragma once

#include <cstddef>
#include <functional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

/// The placeholders of a command line: where they are, and what they stand for.
namespace taskwire::tools::worker {

enum class placeholder_kind {
    body,
    path_part, // a part of the body as a path, such as GNU parallel's {.} and {/}
    field,
    file,
    id,
    attempt,
    slot,
    unsupported, // GNU parallel's {#} and {%}, which are recognized only to be refused
};

struct placeholder {
    std::string name; // as it is written, such as "{.size}"
    placeholder_kind kind = placeholder_kind::body;
    std::size_t position = 0;
    bool is_quoted = false; // true inside the double quotes of a shell line

    /// True if the task's sender can put any text there.
    bool is_task_text() const { return is_body_text() || kind == placeholder_kind::field; }
    bool is_body_text() const {
        return kind == placeholder_kind::body || kind == placeholder_kind::path_part;
    }
    bool is_from_parallel() const {
        return kind == placeholder_kind::path_part || kind == placeholder_kind::unsupported;
    }
};

/// A text with its placeholders, in order.
struct text_template {
    std::string text;
    std::vector<placeholder> placeholders = {};
};

/// Which placeholders a text can have.
struct placeholder_syntax {
    std::string body_name = "{}"; // "" turns all placeholders off
    bool has_fields = true;
    bool has_path_parts = true;
};

/// Skips braces that belong to another syntax: `${id}` is a shell variable, and `{{.}}` and
/// `{{.Name}}` belong to a Go template.
text_template find_placeholders(std::string text, const placeholder_syntax& syntax);

/// What the placeholders stand for in one run.
struct placeholder_values {
    std::string_view body = {};
    std::string_view file = {}; // the path of a file with the body
    std::string id = {};        // see file_name_of
    std::string attempt = {};
    std::string slot = {};
    std::span<const std::pair<std::string, std::string>> fields = {}; // by placeholder

    std::string_view at(const placeholder& key) const;
};

/// Inserted text is not searched again.
std::string replace_placeholders(const text_template& source,
                                 const std::function<std::string(const placeholder&)>& replacement);

} // namespace taskwire::tools::worker
