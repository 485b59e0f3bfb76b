#pragma once

#include <commands/worker/options/options.hpp>
#include <common/cli/command_line.hpp>

/// The options for a command's structured input and its results: --fields, --reply and --then.
namespace taskwire::tools::worker {

option_group result_options(worker_options& out);

/// Returns a warning if the body is substituted into a shell line, and otherwise "". This is not an
/// error, because the bodies may be trusted, or meant as code.
std::string injection_warning(const worker_options& options);

/// *Errors*: throws usage_error.
void check_result_options(const command_line& line, worker_options& options);

} // namespace taskwire::tools::worker
