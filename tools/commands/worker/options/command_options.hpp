#pragma once

#include <commands/worker/options/option_table.hpp>
#include <common/cli/command_line.hpp>

#include <string>
#include <vector>

/// *Errors*: these functions throw usage_error.
namespace taskwire::tools::worker {

/// Refuses an argument of COMMAND that looks like a misplaced worker option, unless it follows
/// `--`. Only options with the trait `is_distinctive` are refused.
void refuse_late_options(const std::vector<std::string>& arguments, const command_table& table,
                         const command_line& line, const worker_options& options);

/// Decides what runs a task (COMMAND, --shell or --to-stdout) and what it gets on stdin. Refuses a
/// command that could succeed without doing its work.
void complete_command(const raw_options& raw, const command_line& line, worker_options& options);

} // namespace taskwire::tools::worker
