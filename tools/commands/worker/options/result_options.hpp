#pragma once

#include <commands/worker/options/options.hpp>
#include <common/cli/command_line.hpp>

/// The options for a command's structured input and its results: --fields, --reply and --then.
namespace taskwire::tools::worker {

option_group result_options(worker_options& out);

/// *Errors*: throws usage_error.
void check_result_options(const command_line& line, const worker_options& options);

} // namespace taskwire::tools::worker
