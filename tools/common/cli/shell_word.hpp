#pragma once

#include <string>
#include <vector>

/// Parts of commands that messages advise: they work when they are pasted, whatever the names are.
namespace taskwire::tools {

/// `text` quoted for a shell.
std::string shell_word(const std::string& text);

/// The words, each quoted.
std::string shell_words(const std::vector<std::string>& words);

/// The last words of a command, quoted, and behind `--` if one looks like an option.
std::string shell_operands(const std::vector<std::string>& words);

/// The option `-p VHOST` of RabbitMQ's commands.
std::string vhost_option(const std::string& vhost);

} // namespace taskwire::tools
