#pragma once

#include <commands/worker/task.hpp>
#include <commands/worker/worker_options.hpp>

#include <taskwire/message.hpp>

#include <expected>
#include <functional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

/// What a command gets for a task: arguments, environment and stdin. Nothing here does I/O, so a
/// dry run shows what a real run uses.
namespace taskwire::tools::worker {

struct task_command {
    std::vector<std::string> argv;
    std::vector<std::string> environment;                         // NAME=value
    std::vector<std::pair<std::string, std::string>> fields = {}; // by placeholder
};

/// Replaces the placeholders in options.command, and adds the variables of fields and placeholders
/// to `environment`. The caller need not set `values.fields`, because the fields are read from the
/// body. `warn` is called for each field that cannot get a variable.
/// *Errors*: returns why the task is unfit.
std::expected<task_command, std::string>
make_task_command(const worker_options& options, placeholder_values values,
                  std::vector<std::string> environment,
                  const std::function<void(const std::string&)>& warn = {});

/// `file` is the path for {file}.
placeholder_values values_of(const task_info& task, std::string_view body, std::string_view file);

/// The newline that follows the body on stdin or in {file}, or "".
std::string_view end_of_input(const delivery& task, const worker_options& options);
std::string_view end_of_file(const delivery& task, const worker_options& options);

/// A body fits a batch only if it has no terminator before its last byte. Otherwise the command
/// could not tell where the next body starts.
bool can_join_batch(const delivery& task, const worker_options& options);

void append_to_batch(std::string& input, const delivery& task, const worker_options& options);

} // namespace taskwire::tools::worker
