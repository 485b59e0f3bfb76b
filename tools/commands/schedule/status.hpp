#pragma once

#include <commands/schedule/options.hpp>
#include <queues/admin/session.hpp>

namespace taskwire::tools::schedule {

/// `--status`: prints each entry's last and next run, and returns the exit status. It creates no
/// queue, and leaves each history as it is.
int print_status(admin::session& session, const schedule_options& options);

} // namespace taskwire::tools::schedule
