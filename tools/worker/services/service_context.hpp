#pragma once

#include <broker/connection_watch.hpp>
#include <console/reporter.hpp>
#include <worker/connections.hpp>
#include <worker/driver.hpp>
#include <worker/services/queue_counter.hpp>

namespace taskwire::tools::worker {

/// The parts of a worker that its services use. All are borrowed.
struct service_context {
    strand executor;
    const worker_options& options;
    reporter& log;
    connections& over;
    connection_watch& outages;
    queue_counter& counter;
    work_queues& queues;
    driver& intake;
    const scheduling::scheduler& tasks;
};

} // namespace taskwire::tools::worker
