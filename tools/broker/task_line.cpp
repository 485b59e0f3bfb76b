#include <broker/task_line.hpp>

#include <broker/base64.hpp>
#include <broker/json_text.hpp>
#include <broker/message_copy.hpp>
#include <broker/table_json.hpp>

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <optional>
#include <type_traits>
#include <utility>

/// A worker does this for each task, so text is written in place; nlohmann-json, which builds a
/// tree first, writes only what is rare.
namespace taskwire::tools {

namespace {

/// The end of a string, which gathers short pieces: to append each by itself costs most of a line.
class tail {
  public:
    explicit tail(std::string& of) : whole_(of) {}

    TASKWIRE_INLINE tail& operator<<(std::string_view piece) {
        if (piece.size() > gathered_.size() - size_) [[unlikely]] {
            flush() += piece;
        } else {
            std::copy(piece.begin(), piece.end(), gathered_.data() + size_);
            size_ += piece.size();
        }
        return *this;
    }
    /// Returns the string, with all pieces.
    std::string& flush() { return whole_.append(gathered_.data(), std::exchange(size_, 0)); }

  private:
    std::string& whole_;
    std::size_t size_ = 0;
    std::array<char, 512> gathered_;
};

/// For a character that is not plain ASCII. Terminals obey U+0080 to U+009F, too.
void append_special(tail& out, std::string_view character) {
    const auto last = static_cast<unsigned char>(character.back());
    const std::size_t named = std::string_view("\"\\\n\r\t").find(character.front());
    if (named != std::string_view::npos)
        out << "\\" << std::string_view("\"\\nrt").substr(named, 1);
    else if (character.size() == 1 || (character.front() == '\xc2' && last < 0xa0))
        out << fmt::format("\\u{:04x}", last);
    else
        out << character;
}

/// For UTF-8 that begins with such a character.
void append_escaped(tail& out, std::string_view text) {
    while (!text.empty()) {
        const std::size_t size = character_size(text);
        const std::string_view plain = plain_front(text.substr(size));
        append_special(out, text.substr(0, size));
        out << plain;
        text.remove_prefix(size + plain.size());
    }
}

/// Appends `before` and a JSON string; or nothing, and returns false, if the text is not UTF-8.
TASKWIRE_INLINE bool append_if_utf8(tail& out, std::string_view before, std::string_view text) {
    const std::string_view plain = plain_front(text);
    text.remove_prefix(plain.size());
    if (!text.empty() && !is_utf8(text))
        return false;
    out << before << "\"" << plain;
    if (!text.empty())
        append_escaped(out, text);
    out << "\"";
    return true;
}

void append_dump(tail& out, const nlohmann::ordered_json& value) {
    out << value.dump(-1, ' ', true, nlohmann::ordered_json::error_handler_t::replace);
}

void append_value(tail& out, std::string_view text) {
    if (!append_if_utf8(out, "", text))
        append_dump(out, text);
}

void append_value(tail& out, std::uint64_t number) {
    const fmt::format_int digits(number);
    out << std::string_view(digits.data(), digits.size());
}

void append_headers(tail& out, table_view headers) {
    bool has_any = false;
    for (const auto& [name, value] : headers) {
        if (is_dropped_from_copies(name))
            continue;
        out << (has_any ? "," : R"(,"headers":{)");
        has_any = true;
        append_value(out, name);
        out << ":";
        if (const auto text = value.as_string())
            append_value(out, *text);
        else
            append_dump(out, tools::to_json(value));
    }
    if (has_any)
        out << "}";
}

void append_body(tail& out, std::string_view body) {
    if (append_if_utf8(out, R"("body":)", body))
        return;
    out << R"("body_base64":")";
    append_base64(out.flush(), body);
    out << "\"";
}

/// Appends `,"NAME_base64":"…"` for each property that the other members do not hold exactly.
void append_originals(tail& out, const spec::basic::properties& properties) {
    const auto add = [&out](std::string_view name, std::string_view bytes) {
        append_base64((out << ",\"" << name << original_suffix << "\":\"").flush(), bytes);
        out << "\"";
    };
    const auto add_if_binary = [&add]<class Value>(const char* name,
                                                   const std::optional<Value>& value) {
        if constexpr (std::is_same_v<Value, std::string_view>)
            if (value && !is_utf8(*value))
                add(name, *value);
    };
    add_if_binary("id", properties.message_id);
    visit_shown_properties(properties, add_if_binary);
    if (!properties.headers || survives_json(*properties.headers))
        return;
    table kept;
    for (const auto& [name, value] : *properties.headers)
        if (!is_dropped_from_copies(name))
            kept.append(name, value);
    if (!survives_json(kept.view()))
        add("headers", kept.view().bytes());
}

} // namespace

void append_originals_member(std::string& out, const spec::basic::properties& properties) {
    std::string members;
    tail end(members);
    append_originals(end, properties);
    if (!end.flush().empty())
        out.append(R"(,"delivery":{)").append(members, 1).append("}");
}

void append_body_member(std::string& out, std::string_view body) {
    tail end(out);
    append_body(end, body);
    end.flush();
}

void append_task_line(std::string& out, const delivery& task) {
    tail end(out);
    const auto add = [&end]<std::size_t Size>(const char(&name)[Size], const auto& value) {
        if (value)
            append_value(end << ",\"" << std::string_view(name, Size - 1) << "\":", *value);
    };
    const spec::basic::properties properties = task.properties();
    append_body(end << "{", task.body());
    add("id", message_id_of(properties));
    visit_shown_properties(properties, add);
    add("timestamp", properties.timestamp);
    append_headers(end, properties.headers.value_or(table_view{}));
    append_value(end << R"(,"delivery":{"exchange":)", task.exchange());
    append_value(end << R"(,"routing_key":)", task.routing_key());
    if (task.redelivered())
        end << R"(,"redelivered":true)";
    else
        end << R"(,"redelivered":false)";
    append_originals(end, properties);
    (end << "}}").flush();
}

} // namespace taskwire::tools
