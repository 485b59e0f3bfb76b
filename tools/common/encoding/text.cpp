#include <common/encoding/text.hpp>

#include <utf8cpp/utf8.h>

#include <algorithm>

namespace taskwire::tools {

namespace {

constexpr std::size_t sample_size = 4096; // the bytes that are examined to detect UTF-16

/// True if the text starts with two Latin-1 characters in UTF-16, or if its first line end is in
/// UTF-16.
/// `low` is the offset of the low byte within a code unit.
bool is_utf16(std::string_view text, std::size_t low) {
    const auto is_latin1 = [text, low](std::size_t unit) {
        const std::size_t offset = 2 * unit;
        return offset + 2 <= text.size() && text[offset + low] != '\0' &&
               text[offset + 1 - low] == '\0';
    };
    const auto is_line_end = [&](std::size_t unit) {
        return is_latin1(unit) &&
               (text[(2 * unit) + low] == '\n' || text[(2 * unit) + low] == '\r');
    };
    // A byte 0x0A or 0x00 can also be half of another character, as in U+4E0A and U+4E00, so the
    // whole code unit is checked.
    const auto is_in_line_end = [&](char byte) {
        const std::size_t offset = text.find(byte);
        return offset != std::string_view::npos && is_line_end(offset / 2);
    };
    return (is_latin1(0) && is_latin1(1)) || is_in_line_end('\n') || is_in_line_end('\0');
}

} // namespace

std::string_view detect_utf16(std::string_view text) {
    if (text.starts_with("\xff\xfe") || text.starts_with("\xfe\xff"))
        return "UTF-16";
    text = text.substr(0, sample_size);
    if (is_utf16(text, 0))
        return "UTF-16LE";
    return is_utf16(text, 1) ? "UTF-16BE" : "";
}

bool is_utf8(std::string_view text) {
    // Skipping ASCII is several times faster than decoding it.
    const auto is_ascii = [](char each) { return static_cast<unsigned char>(each) < 0x80; };
    return utf8::is_valid(std::ranges::find_if_not(text, is_ascii), text.end());
}

std::string_view first_character(std::string_view text) {
    constexpr std::size_t character_size_max = 4;
    text = text.substr(0, character_size_max);
    if (utf8::find_invalid(text.begin(), text.end()) == text.begin())
        return text.substr(0, 1);
    std::string_view::iterator end = text.begin();
    utf8::unchecked::next(end);
    return {text.begin(), end};
}

std::string_view trimmed(std::string_view text) {
    for (bool is_done = false; !is_done;) {
        is_done = true;
        for (const std::string_view blank : {" ", "\t", "\r", "\n", "\u00a0"}) {
            const bool begins = text.starts_with(blank);
            text.remove_prefix(begins ? blank.size() : 0);
            const bool ends = text.ends_with(blank);
            text.remove_suffix(ends ? blank.size() : 0);
            is_done = is_done && !begins && !ends;
        }
    }
    return text;
}

std::string_view shortened(std::string_view text, std::size_t size_max) {
    if (text.size() <= size_max)
        return text;
    std::size_t size = 0;
    for (std::size_t end = 0; end <= size_max; end += first_character(text.substr(end)).size())
        size = end;
    return text.substr(0, size);
}

} // namespace taskwire::tools
