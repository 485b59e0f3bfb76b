#include <taskwire/printable.hpp>

#include <algorithm>

namespace taskwire {

namespace {

/// These reorder the text around them. Source: Unicode, the property Bidi_Control.
bool is_bidirectional_control(std::string_view character) {
    char32_t code = static_cast<unsigned char>(character[0]) & (0x7fU >> character.size());
    for (const char each : character.substr(1))
        code = (code << 6U) | (static_cast<unsigned char>(each) & 0x3fU);
    return code == 0x061c || code == 0x200e || code == 0x200f ||
           (code >= 0x202a && code <= 0x202e) || (code >= 0x2066 && code <= 0x2069);
}

/// Bytes of the character at the front; 0 when it must not reach a terminal: a control character of
/// ASCII, one of U+0080 to U+009F, which are ESC sequences in one character, or invalid UTF-8.
/// Source: ECMA-48, 5.3; RFC 3629, section 4.
std::size_t printable_size(std::string_view text) {
    const auto octet = [&](std::size_t at) { return static_cast<unsigned char>(text[at]); };
    const unsigned first = octet(0);
    if (first < 0x80)
        return first < ' ' || first == 0x7f ? 0 : 1;
    if (first < 0xc2 || first > 0xf4)
        return 0;
    const std::size_t size = first < 0xe0 ? 2 : first < 0xf0 ? 3 : 4;
    if (text.size() < size)
        return 0;
    const unsigned lowest = first == 0xc2 || first == 0xe0 ? 0xa0 : first == 0xf0 ? 0x90 : 0x80;
    const unsigned highest = first == 0xed ? 0x9f : first == 0xf4 ? 0x8f : 0xbf;
    if (octet(1) < lowest || octet(1) > highest)
        return 0;
    for (std::size_t at = 2; at < size; ++at)
        if ((octet(at) & 0xc0U) != 0x80)
            return 0;
    return is_bidirectional_control(text.substr(0, size)) ? 0 : size;
}

} // namespace

std::string printable(std::string_view text) {
    std::string result;
    while (!text.empty()) {
        const auto size = printable_size(text);
        if (size == 0)
            result += '?';
        else
            result += text.substr(0, size);
        text.remove_prefix(std::max(size, std::size_t{1}));
    }
    return result;
}

} // namespace taskwire
