#include <commands/worker/options/shell_syntax.hpp>

#include <algorithm>
#include <array>
#include <sstream>

namespace taskwire::tools::worker {

namespace {

/// The syntax of a line's simple commands, one on each line. A command substitution is part of its
/// word, like a quotation.
std::string simple_commands_of(std::string_view line) {
    std::string commands;
    int depth = 0;
    bool is_in_backquotes = false;
    for (const char each : shell_syntax_of(line)) {
        if (each == '(' && (depth > 0 || commands.ends_with('$')))
            ++depth;
        else if (each == ')' && depth > 0)
            --depth;
        else if (each == '`')
            is_in_backquotes = !is_in_backquotes;
        else if (depth > 0 || is_in_backquotes)
            continue;
        const bool is_separator =
            each == ';' || each == '|' || (each == '&' && !commands.ends_with('>'));
        commands += is_separator ? '\n' : each;
    }
    return commands;
}

/// The first word that is no assignment; "" if there is none.
std::string program_of(const std::string& simple_command) {
    std::istringstream words(simple_command);
    for (std::string word; words >> word;)
        if (word.find('=') == std::string::npos || word.find('/') < word.find('='))
            return word;
    return {};
}

} // namespace

std::string shell_syntax_of(std::string_view line) {
    std::string syntax = " ";
    char closer = '\0'; // of the present quotation or comment
    bool is_escaped = false;
    for (const char each : line) {
        const bool is_literal = is_escaped || closer != '\0';
        if (is_escaped)
            is_escaped = false;
        else if (each == '\\' && (closer == '\0' || closer == '"'))
            is_escaped = true;
        else if (closer != '\0')
            closer = each == closer ? '\0' : closer;
        else if (each == '\'' || each == '"')
            closer = each;
        else if (each == '#' &&
                 std::string_view(" \t\n;").find(syntax.back()) != std::string_view::npos)
            closer = '\n';
        syntax += is_literal && each != '\n' ? '_' : each;
        if (syntax.ends_with("<<"))
            break;
    }
    return syntax;
}

bool is_only_setup(std::string_view line) {
    static constexpr std::array<std::string_view, 6> setup{"", "cd", "export", "set", "umask", "."};
    std::istringstream commands(simple_commands_of(line));
    bool is_first = true;
    for (std::string command; std::getline(commands, command); is_first = false) {
        const std::string program = program_of(command);
        const bool is_guard = program == "exit" && !is_first; // as in `cd /srv || exit`
        if (std::ranges::count(setup, program) == 0 && !is_guard)
            return false;
    }
    return true;
}

} // namespace taskwire::tools::worker
