#pragma once

#include <common/task_format/format.hpp>

#include <chrono>
#include <string>
#include <string_view>
#include <vector>

/// The names of the queues that belong to a work queue. status_reader finds out which exist.
namespace taskwire::tools {

/// Adds the round delays, which are tried to find the retry queues of workers whose --retry is
/// unknown. The list is short, because the broker logs an error for each queue that is missing.
/// docs/operating.md lists the delays.
std::vector<std::chrono::milliseconds>
with_round_delays(std::vector<std::chrono::milliseconds> delays);

/// The names of all retry queues that `queue` can have: for `delays`, for the default retry delays,
/// and for delayed tasks.
std::vector<std::string> retry_queues_of(const std::string& queue,
                                         std::vector<std::chrono::milliseconds> delays,
                                         const broker_facts& facts);

/// True for the name of a retry queue or a lease queue.
bool is_timer_queue(std::string_view name);

/// The work queue that a retry, lease, failed, schedule or roll-call queue belongs to:
/// `mails.failed` -> `mails`. Returns "" for any other name.
std::string owner_of(const std::string& name);

} // namespace taskwire::tools
