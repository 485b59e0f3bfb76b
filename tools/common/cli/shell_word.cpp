#include <common/cli/shell_word.hpp>

#include <algorithm>

namespace taskwire::tools {

std::string shell_word(const std::string& text) {
    const bool plain = !text.empty() &&
                       text.find_first_not_of("abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"
                                              "0123456789_-./%+:@") == std::string::npos;
    if (plain)
        return text;
    std::string result = "'";
    for (const char c : text)
        result += c == '\'' ? std::string{"'\\''"} : std::string{c};
    return result + "'";
}

std::string shell_words(const std::vector<std::string>& words) {
    std::string result;
    for (const std::string& each : words)
        result += (result.empty() ? "" : " ") + shell_word(each);
    return result;
}

std::string shell_operands(const std::vector<std::string>& words) {
    const bool has_dash =
        std::ranges::any_of(words, [](const std::string& each) { return each.starts_with('-'); });
    return (has_dash ? "-- " : "") + shell_words(words);
}

std::string vhost_option(const std::string& vhost) {
    return (vhost.starts_with('-') ? "--vhost=" : "-p ") + shell_word(vhost);
}

} // namespace taskwire::tools
