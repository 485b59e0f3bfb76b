#pragma once

#include <commands/worker/worker_options.hpp>
#include <queues/admin/session.hpp>

namespace taskwire::tools::worker {

/// Prints the command line and the stdin of the next tasks, which stay in their queues. Returns the
/// exit status.
int dry_run(const worker_options& options, admin::session& session);

} // namespace taskwire::tools::worker
