#pragma once

#include <common/cli/program.hpp>

namespace taskwire::tools::schedule {

/// `taskwire schedule`: returns the exit status, or throws what `run_program` reports.
int run(const invocation& call);

} // namespace taskwire::tools::schedule
