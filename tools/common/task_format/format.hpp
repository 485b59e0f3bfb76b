#pragma once

#include <taskwire/detail/broker/broker_version.hpp>
#include <taskwire/detail/task_format/delay.hpp>
#include <taskwire/detail/task_format/headers.hpp>
#include <taskwire/detail/task_format/message_builder.hpp>
#include <taskwire/detail/task_format/message_id.hpp>
#include <taskwire/detail/task_format/queue_plan.hpp>
#include <taskwire/detail/task_format/reply.hpp>

/// The part of the task format that the tools share with the library's `work_queue`: names, queue
/// arguments, delays, new tasks and replies.
namespace taskwire::tools {

using namespace taskwire::detail::task_format;
using taskwire::queue_type;
using taskwire::detail::broker_version;
using taskwire::detail::version_of;

inline bool needs_high_priority_retry_queues(broker_version version) {
    return facts_for(version).priorities_delay_expiry;
}

inline planned_queue plan_failed_queue(const std::string& name, broker_version version) {
    return taskwire::detail::task_format::plan_failed_queue(name, facts_for(version));
}

inline planned_queue plan_schedule_queue(const std::string& queue, broker_version version) {
    return taskwire::detail::task_format::plan_schedule_queue(queue, facts_for(version));
}

} // namespace taskwire::tools
