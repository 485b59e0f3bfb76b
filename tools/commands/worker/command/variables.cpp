#include <commands/worker/command/variables.hpp>

#include <algorithm>

namespace taskwire::tools::worker {

/// Avoids toupper(), because a variable's name must not depend on the locale.
std::string variable_name(std::string_view prefix, std::string_view text) {
    std::string name(prefix);
    for (const char c : text) {
        if (c >= 'a' && c <= 'z') {
            name += static_cast<char>(c - 'a' + 'A');
        } else {
            const bool kept = (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9');
            name += kept ? c : '_';
        }
    }
    return name;
}

std::vector<std::string_view> find_variables(std::string_view text, std::string_view prefix) {
    std::vector<std::string_view> result;
    for (std::size_t position = text.find(prefix); position != std::string_view::npos;
         position = text.find(prefix, position + 1))
        result.push_back(
            text.substr(position, text.find_first_not_of(name_characters, position) - position));
    return result;
}

std::vector<std::string_view> find_named_variables(std::string_view text,
                                                   const std::vector<std::string>& environment) {
    std::vector<std::string_view> result;
    for (const std::string_view name : find_variables(text, task_prefix)) {
        const auto found = std::ranges::find_if(environment, [name](std::string_view each) {
            return each.substr(0, each.find('=')) == name;
        });
        if (found != environment.end() && (result.empty() || result.back() != *found))
            result.emplace_back(*found);
    }
    return result;
}

} // namespace taskwire::tools::worker
