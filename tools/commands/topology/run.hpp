#pragma once

#include <common/cli/program.hpp>

namespace taskwire::tools::topology {

/// `taskwire topology`: returns the exit status, or throws what `run_program` reports.
int run(const invocation& call);

} // namespace taskwire::tools::topology
