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

/// Adds the origin and the source queues to the headers of a copy, which can lose x-death.
void save_origin(table& headers, const delivery& message);

/// True for a dead letter that taskwire has neither published nor copied.
bool is_foreign_dead_letter(const delivery& message);

/// Adds the dead letter's x-death and related headers to a copy that goes back into the same queue,
/// if the broker treats them as ordinary headers when they are published. The history of a wait in
/// a retry queue is not kept.
void keep_deaths(table& headers, const delivery& message, const broker_facts& facts);
/// Undoes keep_deaths(), for a copy that is too large.
void drop_deaths(table& headers);

} // namespace taskwire::tools::browse
