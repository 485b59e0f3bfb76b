#pragma once

#include <taskwire/detail/broker/broker_facts.hpp>
#include <taskwire/detail/task_format/delay.hpp>
#include <taskwire/detail/task_format/headers.hpp>
#include <taskwire/detail/task_format/message_builder.hpp>
#include <taskwire/detail/task_format/message_id.hpp>
#include <taskwire/detail/task_format/queue_plan.hpp>
#include <taskwire/detail/task_format/reply.hpp>
#include <taskwire/detail/task_format/task_copy.hpp>
#include <taskwire/detail/task_format/task_delay.hpp>

/// The part of the task format that the tools share with the library: names, queue arguments,
/// delays, new tasks, copies and replies.
namespace taskwire::tools {

using namespace taskwire::detail::task_format;
using taskwire::queue_type;
using taskwire::detail::broker_facts;

} // namespace taskwire::tools
