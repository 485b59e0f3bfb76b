#include <common/cli/hide_urls.hpp>

#include <taskwire/uri.hpp>

#include <algorithm>
#include <optional>
#include <string>
#include <string_view>

namespace taskwire::tools {

namespace {

bool takes_url(const option* row) {
    return row != nullptr && row->value.name == "URL";
}

/// If `argument` is an option that takes a URL, returns the offset at which the URL begins. The
/// offset is the argument's length if the URL is the next argument.
std::optional<std::size_t> url_position(std::string_view argument, const command_table& table) {
    if (argument.starts_with("--")) {
        const std::string_view name = argument.substr(0, argument.find('='));
        return takes_url(table.find(name))
                   ? std::optional(std::min(name.size() + 1, argument.size()))
                   : std::nullopt;
    }
    for (std::size_t letter = 1; argument.starts_with('-') && letter < argument.size(); ++letter) {
        const option* const row = table.find(std::string{'-', argument[letter]});
        if (takes_url(row))
            return letter + 1;
        if (row != nullptr && !row->is_flag())
            break; // the rest is its value
    }
    return std::nullopt;
}

/// Redacts the URL in place. Its length must not change, because the arguments are adjacent in
/// memory.
void overwrite(char* url) {
    const std::string_view old = url;
    std::string shown = redacted(old);
    shown.resize(old.size());
    std::copy(shown.begin(), shown.end(), url);
}

} // namespace

void hide_urls(std::span<char* const> arguments, const command_table& table) {
    for (std::size_t i = 0; i < arguments.size(); ++i) {
        const auto at = url_position(arguments[i], table);
        if (!at)
            continue;
        const bool is_next = arguments[i][*at] == '\0' && i + 1 < arguments.size();
        overwrite(is_next ? arguments[++i] : arguments[i] + *at);
    }
}

} // namespace taskwire::tools
