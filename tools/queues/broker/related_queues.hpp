#pragma once

#include <common/task_format/format.hpp>

#include <chrono>
#include <string>
#include <string_view>
#include <vector>

/// The names of the queues that belong to a work queue. status_reader finds out which exist.
namespace taskwire::tools {

/// Common delays, which are tried to find the retry queues if the workers' --retry is unknown. The
/// broker logs each question about a missing queue as an error, so there are not many.
/// docs/operating.md lists them.
std::vector<std::chrono::milliseconds> round_delays();

/// The retry queues that `queue` can have for these delays, the default ones and delayed tasks.
std::vector<std::string> retry_queues_of(const std::string& queue,
                                         std::vector<std::chrono::milliseconds> delays,
                                         const broker_version& version);

/// True for the name of a retry queue or a lease queue.
bool is_timer_queue(std::string_view name);

/// `mails` for the name of one of its retry, lease, failed or other queues; otherwise "".
std::string owner_of(const std::string& name);

} // namespace taskwire::tools
