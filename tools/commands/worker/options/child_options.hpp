#pragma once

#include <commands/worker/options/options.hpp>
#include <common/cli/command_line.hpp>

/// The options of long-lived commands.
namespace taskwire::tools::worker {

option_group child_options(worker_options& out);

/// Checks the options of long-lived commands against all other options. *Errors*: throws
/// usage_error.
void check_child_options(const command_line& line, const worker_options& options);

} // namespace taskwire::tools::worker
