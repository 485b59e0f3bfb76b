#include <common/task_format/task_line.hpp>

#include <common/encoding/base64.hpp>
#include <common/encoding/json_text.hpp>
#include <common/encoding/table_json.hpp>
#include <common/encoding/text.hpp>
#include <common/task_format/format.hpp>

#include <optional>
#include <type_traits>

/// nlohmann-json writes every name and value, but a line is not one dump() of a tree: text keeps
/// its non-ASCII characters, while all other values are escaped to ASCII.
namespace taskwire::tools {

namespace {

void append_value(std::string& out, std::string_view text) {
    if (!append_json_string(out, text))
        append_json(out, text);
}

void append_value(std::string& out, std::uint64_t number) {
    append_json(out, number);
}

/// Starts the next member of the object that `out` ends in, and returns `out`.
std::string& start_member(std::string& out, std::string_view name) {
    if (!out.ends_with('{'))
        out += ',';
    append_value(out, name);
    return out += ':';
}

void append_base64_value(std::string& out, std::string_view bytes) {
    append_base64(out += '"', bytes);
    out += '"';
}

table shown_headers(const spec::basic::properties& properties) {
    table shown;
    for (const auto& [name, value] : properties.headers.value_or(table_view{}))
        if (!is_dropped_from_copies(name))
            shown.append(name, value);
    return shown;
}

void append_headers(std::string& out, const table& headers) {
    start_member(out, "headers") += '{';
    for (const auto& [name, value] : headers.view()) {
        start_member(out, name);
        if (const auto text = value.as_string())
            append_value(out, *text);
        else
            append_json(out, to_json(value));
    }
    out += '}';
}

/// Appends a member NAME_base64 for each property that the other members do not hold exactly.
void append_originals(std::string& out, const spec::basic::properties& properties,
                      const table& headers) {
    const auto add = [&out](std::string_view name, std::string_view bytes) {
        append_base64_value(start_member(out, std::string(name).append(original_suffix)), bytes);
    };
    const auto add_if_binary = [&add]<class Value>(const char* name,
                                                   const std::optional<Value>& value) {
        if constexpr (std::is_convertible_v<Value, std::string_view>)
            if (value && !is_utf8(*value))
                add(name, *value);
    };
    add_if_binary("id", properties.message_id);
    visit_shown_properties(properties, add_if_binary);
    if (!survives_json(headers.view()))
        add("headers", headers.view().bytes());
}

void append_task_members(std::string& out, const spec::basic::properties& properties,
                         const table& headers, std::string_view body) {
    const auto add = [&out](std::string_view name, const auto& value) {
        if (value)
            append_value(start_member(out, name), *value);
    };
    append_body_member(out, body);
    add("id", message_id_of(properties));
    visit_shown_properties(properties, add);
    add("timestamp", properties.timestamp);
    if (!headers.empty())
        append_headers(out, headers);
}

/// Appends the members of a delivered task, and closes the object.
void append_delivery(std::string& out, const delivery& task, const table& headers) {
    const spec::basic::properties properties = task.properties();
    append_task_members(out, properties, headers, task.body());
    start_member(out, "delivery") += '{';
    append_value(start_member(out, "exchange"), task.exchange());
    append_value(start_member(out, "routing_key"), task.routing_key());
    append_json(start_member(out, "redelivered"), task.redelivered());
    append_originals(out, properties, headers);
    out += "}}";
}

} // namespace

void append_originals_member(std::string& out, const spec::basic::properties& properties) {
    std::string object = "{";
    append_originals(object, properties, shown_headers(properties));
    if (object != "{")
        start_member(out, "delivery").append(object) += '}';
}

void append_body_member(std::string& out, std::string_view body) {
    const std::size_t start = out.size();
    out += R"("body":)";
    if (append_json_string(out, body))
        return;
    out.resize(start);
    append_base64_value(out += R"("body_base64":)", body);
}

void append_task_line(std::string& out, const delivery& task) {
    append_delivery(out += '{', task, shown_headers(task.properties()));
}

void append_request_line(std::string& out, const delivery& task, std::string_view ticket,
                         std::string_view queue) {
    append_value(start_member(out += '{', "ticket"), ticket);
    append_value(start_member(out, "queue"), queue);
    append_delivery(out += ',', task, shown_headers(task.properties()).erase(line_header));
}

void append_task_line(std::string& out, const spec::basic::properties& properties,
                      std::string_view body) {
    append_task_members(out += '{', properties, shown_headers(properties), body);
    append_originals_member(out, properties);
    out += '}';
}

} // namespace taskwire::tools
