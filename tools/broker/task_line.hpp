#pragma once

#include <taskwire/message.hpp>

#include <string>
#include <string_view>

/// A task as JSON, which `taskwire-producer --jsonl` reads; docs/json-lines.md has the fields.
namespace taskwire::tools {

/// Appends one object, without a newline and without control characters. The body stays byte for
/// byte; in properties and headers what is not UTF-8 becomes U+FFFD.
void append_task_line(std::string& out, const delivery& task);

/// Appends `"body":"…"`, or `"body_base64":"…"` if it is not UTF-8.
void append_body_member(std::string& out, std::string_view body);

} // namespace taskwire::tools
