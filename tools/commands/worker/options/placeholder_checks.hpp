#pragma once

#include <commands/worker/worker_options.hpp>

#include <string>

/// Refuses a placeholder that would not be replaced, or that would turn a task into code.
/// `is_replace_given` is true after an explicit -I, which says that other braces are meant as text.
/// *Errors*: these functions throw usage_error.
namespace taskwire::tools::worker {

/// For the LINE of --shell, in which nothing is replaced.
void check_shell_placeholders(const std::string& line, const worker_options& options,
                              bool is_replace_given);

/// For the arguments of COMMAND.
void check_command_placeholders(const worker_options& options, bool is_replace_given);

} // namespace taskwire::tools::worker
