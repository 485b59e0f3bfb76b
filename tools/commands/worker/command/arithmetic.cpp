#include <commands/worker/command/arithmetic.hpp>

#include <commands/worker/command/shell_syntax.hpp>
#include <commands/worker/command/variables.hpp>

#include <algorithm>
#include <array>

namespace taskwire::tools::worker {

namespace {

/// Returns the text after the next `[` that follows a name; "" if there is none.
std::string_view after_subscript_start(std::string_view text) {
    for (std::size_t position = 1; position < text.size(); ++position)
        if (text[position] == '[' && name_characters.contains(text[position - 1]))
            return text.substr(position + 1);
    return {};
}

/// True if the script has a substring expansion such as `${name:1}`; `${name:-default}` is none.
bool has_substring(std::string_view script) {
    for (std::size_t start = script.find("${"); start != std::string_view::npos;
         start = script.find("${", start + 1)) {
        const std::size_t end = script.find_first_not_of(name_characters, start + 3);
        if (end < script.size() && script[end] == ':' &&
            script.substr(end + 1).find_first_of("-=+?") != 0)
            return true;
    }
    return false;
}

bool evaluates_arguments(const simple_command& command) {
    static constexpr std::array<std::string_view, 4> builtins{"let", "declare", "local", "typeset"};
    return std::ranges::find_first_of(command.words, builtins) != command.words.end();
}

} // namespace

arithmetic_use find_arithmetic(std::string_view script) {
    for (std::string_view rest = script; !(rest = after_subscript_start(rest)).empty();)
        if (rest.substr(0, rest.find(']')).contains('$'))
            return arithmetic_use::computed_subscript;
    const bool has_expression =
        script.contains("((") || script.contains("[[") || script.contains("$[") ||
        has_substring(script) || !after_subscript_start(script).empty() ||
        std::ranges::any_of(parse_shell_syntax(script).commands, evaluates_arguments);
    return has_expression ? arithmetic_use::expression : arithmetic_use::none;
}

bool may_run_as_code(std::string_view values, arithmetic_use use) {
    if (use == arithmetic_use::none)
        return false;
    if (use == arithmetic_use::expression) {
        values = after_subscript_start(values);
        values = values.substr(0, values.rfind(']') + 1);
    }
    return values.contains("$(") || values.contains("${") || values.contains('`');
}

} // namespace taskwire::tools::worker
