#pragma once

#include <common/task_format/retry_delays.hpp>
#include <queues/stats/queue_status.hpp>

#include <taskwire/message.hpp>

#include <string>
#include <vector>

namespace taskwire::tools::admin {

/// True if a task that was read from `source` has failed before, and is not due yet. Delayed tasks
/// wait in the same queues, but for their first attempt.
bool is_waiting_retry(const delivery& task, const std::string& source);

/// Returns the queues in which retries may wait, the shortest delay first. A retry whose delay is
/// not one of round_delays() also passes through the work queue, and stays there while no worker
/// takes tasks. So the list starts with the work queue if no worker is taking tasks, and if
/// `delays` or a worker's delays include such a delay.
std::vector<std::string> queues_with_retries(const stats::queue_status& status,
                                             const retry_delays& delays);

} // namespace taskwire::tools::admin
