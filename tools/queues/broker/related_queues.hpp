#pragma once

#include <common/task_format/format.hpp>

#include <chrono>
#include <string>
#include <string_view>
#include <vector>

/// The names of the queues that belong to a work queue. status_reader finds out which exist.
namespace taskwire::tools {

/// Adds round_delays(). Other delays have a retry queue only if a worker of 0.8.0 or earlier has
/// used them.
std::vector<std::chrono::milliseconds>
with_round_delays(std::vector<std::chrono::milliseconds> delays);

/// The names of all retry queues that `queue` can have: for `delays`, for the default retry delays,
/// and for delayed tasks.
std::vector<std::string> retry_queues_of(const std::string& queue,
                                         std::vector<std::chrono::milliseconds> delays,
                                         const broker_facts& facts);

/// True for the name of a retry queue or a lease queue.
bool is_timer_queue(std::string_view name);

/// The work queue that a retry, lease, marker, failed, schedule or roll-call queue belongs to:
/// `mails.failed` -> `mails`. Returns "" for any other name.
std::string owner_of(const std::string& name);

} // namespace taskwire::tools
