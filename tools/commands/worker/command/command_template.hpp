#pragma once

#include <commands/worker/command/placeholders.hpp>

#include <string>
#include <vector>

namespace taskwire::tools::worker {

/// The options that decide what the braces of a command line mean.
struct placeholder_options {
    std::string body_name = "{}";
    /// True if the user has given -I. Other text that resembles a placeholder is then plain text.
    bool is_body_name_given = false;
    bool reads_fields = false;
};

/// COMMAND or the LINE of --shell, checked and ready for the values of a task.
struct command_template {
    /// The words of COMMAND, or LINE alone.
    std::vector<text_template> parts = {};
    bool is_shell_line = false;
    /// The words that start with a placeholder, in a place where a program looks for options.
    std::vector<text_template> operands = {};

    /// The first placeholder that satisfies `predicate`; null if there is none.
    const placeholder* find(bool (*predicate)(const placeholder&)) const;
    bool has_file() const;
    /// True if the command line gets the body, a part of it, or a file with it.
    bool passes_body() const;
};

/// Parses COMMAND. The first word is not searched for placeholders, because a task must not choose
/// which program is executed.
/// *Errors*: throws usage_error if a placeholder would let a task inject code, or would not be
/// replaced.
command_template parse_command(const std::vector<std::string>& words,
                               const placeholder_options& options);

/// The same for the LINE of --shell.
command_template parse_shell_line(const std::string& line, const placeholder_options& options);

/// The variable through which a shell line gets the value of a placeholder.
std::string variable_of(const placeholder& key, const text_template& line);

/// What the shell runs: the line with a reference to a variable in place of each placeholder.
std::string shell_script(const text_template& line);

} // namespace taskwire::tools::worker
