#include <common/cli/hide_urls.hpp>

#include <taskwire/uri.hpp>

#include <algorithm>
#include <optional>
#include <string>
#include <string_view>

namespace taskwire::tools {

namespace {

/// The short options without a value: -u may follow them in the same argument.
constexpr std::string_view flag_letters = "0hlqvwy";

/// Where the URL begins if `argument` takes one: at its end if the URL is the next argument.
std::optional<std::size_t> url_position(std::string_view argument) {
    const std::string_view name = argument.substr(0, argument.find('='));
    if (name == "--url" || name == "--to-url" || name == "--api-url")
        return std::min(name.size() + 1, argument.size());
    const std::size_t letter = argument.find_first_not_of(flag_letters, 1);
    if (letter == std::string_view::npos || argument.front() != '-' || argument[letter] != 'u')
        return std::nullopt;
    return letter + 1;
}

/// The old length stays, for the arguments lie one behind the other.
void overwrite(char* url) {
    const std::string_view old = url;
    std::string shown = redacted(old);
    shown.resize(old.size());
    std::copy(shown.begin(), shown.end(), url);
}

} // namespace

void hide_urls(const std::vector<char*>& arguments) {
    for (std::size_t i = 0; i < arguments.size(); ++i) {
        const auto at = url_position(arguments[i]);
        if (!at)
            continue;
        const bool is_next = arguments[i][*at] == '\0' && i + 1 < arguments.size();
        overwrite(is_next ? arguments[++i] : arguments[i] + *at);
    }
}

} // namespace taskwire::tools
