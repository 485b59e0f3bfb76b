#pragma once

#include <common/task_format/format.hpp>

#include <taskwire/message.hpp>

#include <string>
#include <vector>

/// Where a dead letter comes from, and how its copy remembers that. Retry and lease queues also
/// dead-letter their tasks, but never count as a source.
namespace taskwire::tools::browse {

/// The queues that have dead-lettered the message or its original, the latest first.
std::vector<std::string> source_queues_of(const delivery& message);

/// Like origin_of(), but for a dead letter it is the route to its source queue.
task_origin origin_before_death(const delivery& message);

/// True if the message has come by expiring in another queue. Applications delay their tasks that
/// way, so in an unknown queue it need not have failed.
bool may_be_delayed_task(const delivery& message);

/// The origin of a message that moves from an unknown queue to `target`.
task_origin origin_when_moved(const delivery& message, const std::string& target);

/// Adds the origin and the source queues to the headers of a copy, which has no x-death.
void save_origin(table& headers, const delivery& message);

/// True for a dead letter that taskwire has neither published nor copied.
bool is_foreign_dead_letter(const delivery& message);

// From RabbitMQ 4.3 on, a quorum queue takes over the delivery count of a dead letter, and drops a
// requeued message whose count is above the queue's own limit. No client can query that limit.
// Source: RabbitMQ 4.3.5, rabbit_fifo.erl, maybe_set_msg_delivery_count and return_one.

/// True if the count is more than the 1 that the rejection in the source queue has added.
bool has_failed_deliveries(const delivery& message);
/// True if the count was above the source queue's limit. By default, this queue has the same.
bool has_exceeded_delivery_limit(const delivery& message);

} // namespace taskwire::tools::browse
