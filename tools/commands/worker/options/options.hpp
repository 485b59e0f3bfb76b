#pragma once

#include <commands/worker/worker_options.hpp>

#include <expected>
#include <optional>
#include <string>
#include <vector>

namespace taskwire::tools::worker {

/// Reads the command line (without the program's name), the environment and the file of --config.
/// Returns the text that --help or --version asks for; nothing if the worker is to go on.
/// *Errors*: throws usage_error.
std::optional<std::string> parse_worker_options(const std::vector<std::string>& arguments,
                                                worker_options& out);

/// Parses a list of exit statuses, such as `99` or `1,3,70-79`.
/// *Errors*: returns an error message.
std::expected<scheduling::exit_statuses, std::string> parse_exit_statuses(const std::string& text);

/// The options with their defaults, for the manual.
command_table manual_table();

} // namespace taskwire::tools::worker
