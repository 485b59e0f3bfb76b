#pragma once

#include <taskwire/message.hpp>

#include <string>
#include <string_view>

/// A task as JSON, which `taskwire producer --jsonl` reads; docs/json-lines.md has the fields.
namespace taskwire::tools {

/// If the member NAME cannot hold a property exactly, "delivery" has the original bytes under NAME
/// with this suffix. Stored export files have them there.
inline constexpr std::string_view original_suffix = "_base64";

/// Appends one object, without a newline and without control characters. The body stays byte for
/// byte; in properties and headers what is not UTF-8 becomes U+FFFD, and "delivery" has the
/// originals.
void append_task_line(std::string& out, const delivery& task);

/// The same for a task that has not been published.
void append_task_line(std::string& out, const spec::basic::properties& properties,
                      std::string_view body);

/// The same for a long-lived handler: it starts with "ticket" and "queue", and omits line_header.
void append_request_line(std::string& out, const delivery& task, std::string_view ticket,
                         std::string_view queue);

/// Appends `,"delivery":{…}` with only those originals; nothing if none is needed.
void append_originals_member(std::string& out, const spec::basic::properties& properties);

/// Appends `"body":"…"`, or `"body_base64":"…"` if it is not UTF-8.
void append_body_member(std::string& out, std::string_view body);

/// Calls `visit(name, optional value)` for the properties that every form of a task shows as they
/// are.
template <class Visitor>
void visit_shown_properties(const spec::basic::properties& properties, Visitor visit) {
    visit("type", properties.type);
    visit("content_type", properties.content_type);
    visit("content_encoding", properties.content_encoding);
    visit("correlation_id", properties.correlation_id);
    visit("reply_to", properties.reply_to);
    visit("priority", properties.priority);
    visit("expiration", properties.expiration);
    visit("user_id", properties.user_id);
    visit("app_id", properties.app_id);
}

} // namespace taskwire::tools
