#pragma once

#include <common/task_format/format.hpp>
#include <common/task_format/queue_counts.hpp>

#include <cstdint>
#include <string>

/// Lease queues have random names, and only their workers know them. So that other processes can
/// tell whether the lease of a dead worker may still hold a task, a worker with leases keeps
/// markers in a queue with a fixed name. A marker is an empty message that expires soon after the
/// leases that it stands for. An empty marker queue therefore means that no lease holds a task.
namespace taskwire::tools {

/// The name has the prefix of the lease queues, so the same permissions and policies cover it.
inline std::string marker_queue_of(const std::string& queue) {
    return queue + ".lease.markers";
}

/// A quorum queue counts each fetched, unsettled message as a consumer. Adding the consumers
/// therefore includes the markers that a worker has fetched while it searches for its own.
inline std::uint64_t count_markers(const queue_counts& counts) {
    return std::uint64_t{counts.ready} + counts.consumers;
}

/// Expired markers are dead-lettered to an empty routing key, which discards them. The arguments
/// override a policy's dead-letter exchange, which would otherwise collect the markers.
inline planned_queue plan_marker_queue(const std::string& queue, const broker_facts& facts) {
    table arguments;
    arguments.append("x-queue-type", "quorum");
    arguments.append("x-dead-letter-exchange", "");
    arguments.append("x-dead-letter-routing-key", "");
    if (facts.can_disable_delivery_limit)
        arguments.append("x-delivery-limit", -1);
    return {marker_queue_of(queue), arguments};
}

} // namespace taskwire::tools
