#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

/// As much of bash's grammar as it takes to know how a character is quoted, and which words make
/// a command. Nothing is expanded, and a line with a syntax error is left for bash to report.
namespace taskwire::tools::worker {

enum class shell_quoting {
    literal, // single quotes, a quoted here-document, or directly after `\` or `$`
    none,
    double_quotes, // or a here-document
    comment,
};

struct shell_character {
    shell_quoting quoting = shell_quoting::literal;
    /// The position at which this character's command starts; empty if the character is part of a
    /// redirection.
    std::optional<std::size_t> command_start = {};
};

struct simple_command {
    /// The reserved words before the command, such as `while`.
    std::vector<std::string> keywords = {};
    /// The command's name and arguments, with quotes removed. Assignments and redirections are left
    /// out. Expansions stay as they are written.
    std::vector<std::string> words = {};
    std::string input = {}; // of a here-document or a here-string
    bool redirects_stdin = false;
    std::optional<std::size_t> pipe_source = {}; // the index of the command before the `|`
};

struct shell_syntax {
    std::vector<shell_character> characters;
    /// All commands in the order in which they start in the line, including those in substitutions.
    std::vector<simple_command> commands;
};

/// A field's placeholder is one token, even if its name has blanks or quotes.
shell_syntax parse_shell_syntax(std::string_view line);

/// True if the shell line reads its own stdin line by line. That is the case if it starts with
/// `read`, or if it has a `while read` loop whose input is not redirected, and is not piped from a
/// program other than `cat`.
bool reads_stdin_lines(const shell_syntax& line);

} // namespace taskwire::tools::worker
