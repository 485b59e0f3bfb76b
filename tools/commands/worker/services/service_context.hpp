#pragma once

#include <commands/worker/connections.hpp>
#include <commands/worker/driver.hpp>
#include <commands/worker/queue_counter.hpp>
#include <common/console/reporter.hpp>
#include <queues/broker/connection_watch.hpp>

namespace taskwire::tools::worker {

/// The parts of a worker that its services use. All are borrowed.
struct service_context {
    strand executor;
    const worker_options& options;
    reporter& log;
    connections& pool;
    connection_watch& outages;
    queue_counter& counter;
    work_queues& queues;
    driver& intake;
    const scheduling::scheduler& tasks;
};

} // namespace taskwire::tools::worker
