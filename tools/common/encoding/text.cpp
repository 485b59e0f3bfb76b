#include <common/encoding/text.hpp>

#include <utf8cpp/utf8.h>

#include <algorithm>

namespace taskwire::tools {

namespace {

/// Removes colours, cursor movements and the choice of a character set, which `tput sgr0` prints.
/// Source: ECMA-48, 5.4; ECMA-35, 14.3.
std::string without_control_sequences(std::string_view text) {
    std::string result;
    for (std::size_t position = 0; position < text.size(); ++position)
        if (text.substr(position).starts_with("\x1b["))
            position = std::min(text.find_first_not_of("0123456789:;?", position + 2), text.size());
        else if (text.substr(position).starts_with("\x1b("))
            position += 2;
        else
            result += text[position];
    return result;
}

} // namespace

bool has_utf16_mark(std::string_view text) {
    return text.starts_with("\xff\xfe") || text.starts_with("\xfe\xff");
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

std::string last_line(std::string_view output) {
    std::string text = without_control_sequences(output);
    text.erase(text.find_last_not_of(" \t\r\n") + 1);
    return text.substr(text.find_last_of("\r\n") + 1);
}

} // namespace taskwire::tools
