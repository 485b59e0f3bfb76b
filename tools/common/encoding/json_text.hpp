#pragma once

#include <nlohmann/json.hpp>

#include <string>
#include <string_view>

/// JSON output that contains no control characters, so that it is safe to print on a terminal.
namespace taskwire::tools {

/// Why the parser has refused a text, without the position and without any part of that text.
std::string explain_json_error(const nlohmann::json::exception& why);

/// Appends `value` in ASCII. Bytes that are not UTF-8 become U+FFFD.
void append_json(std::string& out, const nlohmann::ordered_json& value);

/// Appends `text` as a JSON string that keeps printable non-ASCII characters unescaped.
/// *Errors*: appends nothing and returns false if the text is not UTF-8.
bool append_json_string(std::string& out, std::string_view text);

} // namespace taskwire::tools
