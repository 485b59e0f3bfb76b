#pragma once

#include <commands/worker/options/options.hpp>

#include <string>
#include <vector>

namespace taskwire::tools::worker {

/// The LINE of `sh -c LINE`, also behind a wrapper such as `env`; "" if there is none.
std::string shell_line_in(const std::vector<std::string>& command);

/// Warnings about a command that can succeed without doing what its user means. They are not
/// errors, because each of these commands can also be meant as it is.
std::vector<std::string> command_warnings(const worker_options& options);

} // namespace taskwire::tools::worker
