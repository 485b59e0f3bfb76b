#pragma once

#include <commands/producer/options.hpp>
#include <common/console/reporter.hpp>

namespace taskwire::tools::producer {

/// Prints the tasks that a run with these options would publish, and returns its exit status.
int dry_run(const producer_options& options, reporter& log);

} // namespace taskwire::tools::producer
