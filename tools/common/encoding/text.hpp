#pragma once

#include <string>
#include <string_view>
#include <utility>

namespace taskwire::tools {

/// The byte order mark (BOM) that some editors put at the start of UTF-8 text.
inline constexpr std::string_view utf8_mark = "\xef\xbb\xbf";

/// True if the text starts with a byte order mark of UTF-16, in either byte order.
bool has_utf16_mark(std::string_view text);

bool is_utf8(std::string_view text);

/// Returns the bytes of the first character. A byte that starts no valid UTF-8 counts as one.
std::string_view first_character(std::string_view text);

/// Removes the blanks and line ends around a text, including no-break spaces (U+00A0).
std::string_view trimmed(std::string_view text);

/// Returns at most the first `size_max` bytes, without splitting a character.
std::string_view shortened(std::string_view text, std::size_t size_max);

/// Returns the texts of a range, with the separator between them.
template <class Texts>
std::string joined(const Texts& texts, std::string_view separator) {
    std::string result;
    for (std::string_view prefix; const auto& text : texts)
        result.append(std::exchange(prefix, separator)).append(text);
    return result;
}

/// The last line of a program's output that is not blank, as a terminal shows it: without colours,
/// and from the last carriage return on, by which a progress bar redraws itself.
std::string last_line(std::string_view output);

} // namespace taskwire::tools
