#include <broker/task_line.hpp>

#include <broker/base64.hpp>
#include <broker/message_copy.hpp>
#include <broker/table_json.hpp>

#include <fmt/format.h>

#include <algorithm>
#include <iterator>
#include <optional>

/// A worker does this for each task, so text is written in place; nlohmann-json, which builds a
/// tree first, writes only what is rare.
namespace taskwire::tools {

namespace {

/// Bytes of the character at the front; 0 if it is not UTF-8. Source: RFC 3629, section 4.
std::size_t character_size(std::string_view text) {
    const auto first = static_cast<unsigned char>(text.front());
    if (first < 0x80)
        return 1;
    const std::size_t size = first < 0xe0 ? 2 : first < 0xf0 ? 3 : 4;
    if (first < 0xc2 || first > 0xf4 || text.size() < size)
        return 0;
    unsigned lowest = first == 0xe0 ? 0xa0 : first == 0xf0 ? 0x90 : 0x80;
    unsigned highest = first == 0xed ? 0x9f : first == 0xf4 ? 0x8f : 0xbf;
    for (const char each : text.substr(1, size - 1)) {
        const auto octet = static_cast<unsigned char>(each);
        if (octet < lowest || octet > highest)
            return 0;
        lowest = 0x80;
        highest = 0xbf;
    }
    return size;
}

/// For a character that is not plain ASCII. Terminals obey U+0080 to U+009F, too.
void append_special(std::string& out, std::string_view character) {
    const auto last = static_cast<unsigned char>(character.back());
    const std::size_t named = std::string_view("\"\\\n\r\t").find(character.front());
    if (named != std::string_view::npos)
        out += {'\\', "\"\\nrt"[named]};
    else if (character.size() == 1 || (character.front() == '\xc2' && last < 0xa0))
        fmt::format_to(std::back_inserter(out), "\\u{:04x}", last);
    else
        out += character;
}

/// Appends a JSON string; or returns false, with `out` as it was, if the text is not UTF-8.
bool append_if_utf8(std::string& out, std::string_view text) {
    const auto is_plain = [](char c) { return c >= ' ' && c <= '~' && c != '"' && c != '\\'; };
    const std::size_t before = out.size();
    out += '"';
    while (true) {
        const std::string_view plain(text.begin(), std::ranges::find_if_not(text, is_plain));
        out += plain;
        text.remove_prefix(plain.size());
        if (text.empty())
            break;
        const std::size_t size = character_size(text);
        if (size == 0) {
            out.resize(before);
            return false;
        }
        append_special(out, text.substr(0, size));
        text.remove_prefix(size);
    }
    out += '"';
    return true;
}

void append_dump(std::string& out, const nlohmann::ordered_json& value) {
    out += value.dump(-1, ' ', true, nlohmann::ordered_json::error_handler_t::replace);
}

void append_value(std::string& out, std::string_view text) {
    if (!append_if_utf8(out, text))
        append_dump(out, text);
}

void append_value(std::string& out, std::uint64_t number) {
    out += fmt::format_int(number).c_str();
}

void append_headers(std::string& out, table_view headers) {
    bool has_any = false;
    for (const auto& [name, value] : headers) {
        if (is_dropped_from_copies(name))
            continue;
        out += has_any ? "," : R"(,"headers":{)";
        has_any = true;
        append_value(out, name);
        out += ':';
        if (const auto text = value.as_string())
            append_value(out, *text);
        else
            append_dump(out, tools::to_json(value));
    }
    if (has_any)
        out += '}';
}

} // namespace

void append_body_member(std::string& out, std::string_view body) {
    const std::size_t before = out.size();
    out += R"("body":)";
    if (append_if_utf8(out, body))
        return;
    out.resize(before);
    out += R"("body_base64":")";
    append_base64(out, body);
    out += '"';
}

void append_task_line(std::string& out, const delivery& task) {
    const auto add = [&out](std::string_view name, const auto& value) {
        if (value)
            append_value(out.append(",\"").append(name).append("\":"), *value);
    };
    const spec::basic::properties properties = task.properties();
    out += '{';
    append_body_member(out, task.body());
    add("id", message_id_of(properties));
    add("type", properties.type);
    add("content_type", properties.content_type);
    add("content_encoding", properties.content_encoding);
    add("correlation_id", properties.correlation_id);
    add("reply_to", properties.reply_to);
    add("priority", properties.priority);
    add("expiration", properties.expiration);
    add("user_id", properties.user_id);
    add("app_id", properties.app_id);
    add("timestamp", properties.timestamp);
    append_headers(out, properties.headers.value_or(table_view{}));
    append_value(out.append(R"(,"delivery":{"exchange":)"), task.exchange());
    append_value(out.append(R"(,"routing_key":)"), task.routing_key());
    out += task.redelivered() ? R"(,"redelivered":true}})" : R"(,"redelivered":false}})";
}

} // namespace taskwire::tools
