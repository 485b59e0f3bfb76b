#include <common/encoding/json_text.hpp>

#include <common/encoding/text.hpp>

#include <algorithm>
#include <format>

namespace taskwire::tools {

namespace {

/// The first byte of U+0080 to U+00BF, whose second byte is their code.
constexpr unsigned char latin1_lead = 0xc2;

bool may_need_escape(char letter) {
    const auto byte = static_cast<unsigned char>(letter);
    return byte < 0x20 || byte == '"' || byte == '\\' || byte == 0x7f || byte == latin1_lead;
}

/// JSON would allow U+007F to U+009F unescaped, but terminals act on them.
void append_escaped(std::string& out, std::string_view character) {
    constexpr std::string_view named = "\"\\\n\r\t";
    constexpr std::string_view names = "\"\\nrt";
    const auto code = static_cast<unsigned char>(character.back());
    if (const auto index = named.find(character); index != std::string_view::npos)
        out.append({'\\', names[index]});
    else if (code < 0xa0)
        out += std::format("\\u{:04x}", code);
    else
        out += character;
}

} // namespace

/// The text is "[json.exception.parse_error.101] parse error at …: … - CAUSE; last read: '…'".
std::string explain_json_error(const nlohmann::json::exception& why) {
    std::string_view fault_text = why.what();
    fault_text = fault_text.substr(0, fault_text.find("; last read"));
    const std::size_t dash = fault_text.find(" - ");
    return dash == std::string_view::npos
               ? "this number is too large"
               : std::format("not JSON: {}", fault_text.substr(dash + 3));
}

void append_json(std::string& out, const nlohmann::ordered_json& value) {
    out += value.dump(-1, ' ', true, nlohmann::ordered_json::error_handler_t::replace);
}

bool append_json_string(std::string& out, std::string_view text) {
    if (!is_utf8(text))
        return false;
    out += '"';
    while (true) {
        const std::string_view plain{text.begin(), std::ranges::find_if(text, may_need_escape)};
        out += plain;
        text.remove_prefix(plain.size());
        if (text.empty())
            break;
        const std::string_view character = first_character(text);
        append_escaped(out, character);
        text.remove_prefix(character.size());
    }
    out += '"';
    return true;
}

} // namespace taskwire::tools
