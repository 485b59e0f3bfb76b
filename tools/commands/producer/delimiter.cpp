#include <commands/producer/delimiter.hpp>

#include <charconv>

namespace taskwire::tools::producer {

namespace {

constexpr std::string_view letters = "abfnrtv\\";
constexpr std::string_view meanings = "\a\b\f\n\r\t\v\\";

/// Takes what follows a backslash from the front of `text`. Returns false, and takes nothing, if it
/// is not an escape.
bool take_escape(std::string_view& text, std::string& out) {
    if (const auto which = letters.find(text.front()); which != std::string_view::npos) {
        out += meanings[which];
        text.remove_prefix(1);
        return true;
    }
    const bool is_hex = text.front() == 'x';
    const std::string_view digits = is_hex ? text.substr(1, 2) : text.substr(0, 3);
    unsigned value = 0;
    const auto [end, fault] =
        std::from_chars(digits.data(), digits.data() + digits.size(), value, is_hex ? 16 : 8);
    if (fault != std::errc{} || value > 255)
        return false;
    out += static_cast<char>(value);
    text.remove_prefix(static_cast<std::size_t>(end - text.data()));
    return true;
}

} // namespace

std::string unescape_delimiter(std::string_view text) {
    std::string result;
    while (!text.empty()) {
        const char next = text.front();
        text.remove_prefix(1);
        if (next != '\\' || text.empty() || !take_escape(text, result))
            result += next;
    }
    return result;
}

} // namespace taskwire::tools::producer
