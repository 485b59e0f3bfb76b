#pragma once

#include <algorithm>
#include <string>
#include <string_view>

/// Splits cron expressions and the lines of a schedule into words.
namespace taskwire::tools::schedule {

inline constexpr std::string_view blanks = " \t";

inline void skip_blanks(std::string_view& text) {
    text.remove_prefix(std::min(text.find_first_not_of(blanks), text.size()));
}

/// Returns the text before the first of `separators`, and removes that text and the separator.
inline std::string_view take_until(std::string_view& text, std::string_view separators) {
    const std::string_view part = text.substr(0, text.find_first_of(separators));
    text.remove_prefix(std::min(part.size() + 1, text.size()));
    return part;
}

inline std::string_view take_word(std::string_view& text) {
    skip_blanks(text);
    const std::string_view word = take_until(text, blanks);
    skip_blanks(text);
    return word;
}

inline std::string in_lower_case(std::string_view text) {
    std::string word(text);
    for (char& c : word)
        c = c >= 'A' && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c;
    return word;
}

} // namespace taskwire::tools::schedule
