#include <common/encoding/json_text.hpp>

#include <fmt/format.h>

namespace taskwire::tools {

namespace {

/// nlohmann-json leaves U+007F to U+009F unescaped, but terminals act on them. It also writes \b
/// and \f, where the tools' output has \u0008 and \u000c.
void append_with_escaped_controls(std::string& out, std::string_view dumped) {
    const auto escape = [&out](unsigned code) { out += fmt::format("\\u{:04x}", code); };
    for (std::size_t at = 0; at < dumped.size(); ++at) {
        const char first = dumped[at];
        if (first == '\x7f')
            escape(0x7f);
        else if (first != '\\' && first != '\xc2')
            out += first;
        else if (const auto second = static_cast<unsigned char>(dumped[++at]); second == 'b')
            escape('\b');
        else if (second == 'f')
            escape('\f');
        else if (first == '\xc2' && second < 0xa0)
            escape(second);
        else
            out += dumped.substr(at - 1, 2);
    }
}

} // namespace

/// The text is "[json.exception.parse_error.101] parse error at …: … - CAUSE; last read: '…'".
std::string explain_json_error(const nlohmann::json::exception& why) {
    std::string_view fault_text = why.what();
    fault_text = fault_text.substr(0, fault_text.find("; last read"));
    const std::size_t dash = fault_text.find(" - ");
    return dash == std::string_view::npos
               ? "this number is too large"
               : fmt::format("not JSON: {}", fault_text.substr(dash + 3));
}

void append_json(std::string& out, const nlohmann::ordered_json& value) {
    out += value.dump(-1, ' ', true, nlohmann::ordered_json::error_handler_t::replace);
}

bool append_json_string(std::string& out, std::string_view text) {
    try {
        append_with_escaped_controls(out, nlohmann::ordered_json(text).dump());
        return true;
    } catch (const nlohmann::ordered_json::type_error&) { // dump() validates as it writes
        return false;
    }
}

} // namespace taskwire::tools
