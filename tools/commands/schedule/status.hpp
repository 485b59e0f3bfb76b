#pragma once

#include <commands/schedule/options.hpp>
#include <common/cli/console.hpp>

namespace taskwire::tools::schedule {

/// `--status`: prints each entry's last and next run, and returns the exit status. It creates no
/// queue, and leaves each history as it is.
int print_status(console& out, const schedule_options& options, const connect_options& to);

} // namespace taskwire::tools::schedule
