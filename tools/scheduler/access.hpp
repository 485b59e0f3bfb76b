#pragma once

#include <scheduler/options.hpp>
#include <task_format/queue_traits.hpp>

#include <cstddef>

namespace taskwire::tools::scheduling {

/// How the worker takes tasks from one queue. The default is not at all.
///
/// A consumer cannot be paused, only cancelled, and that is safe only while its prefetch is used
/// up: RabbitMQ up to 4.2 counts a delivery that crosses the cancel as a failed one. So a consumer
/// is used where its prefetch matches the worker's room. Where it cannot, the worker polls the
/// queue and fetches tasks when it has room for them.
struct queue_access {
    std::size_t consumer_count = 0;
    std::size_t consumer_prefetch = 1;
    /// The last consumer stays until the worker ends, even if its next task has to wait.
    bool keeps_consumer = false;
    /// Except while a task is leased, which can take hours.
    bool yields_to_lease = false;
    /// The consumer also stays during a drain, until the queue's running tasks have ended.
    bool is_single_active = false;
    /// Tasks are likely to be on their way, so even a drain waits for them before it cancels.
    bool expects_deliveries = false;
    /// Its tasks arrive whether or not a slot is free, and then compete with the other queues.
    bool needs_turns = false;

    bool is_polled = false;
    /// A fetch may use a temporary consumer, which can take many tasks at once.
    bool allows_temporary_consumer = false;
    /// Such a consumer is also the only way to extend the timeout of a fetched task.
    bool has_consumer_timeout = false;
    /// See consumer_policy.
    bool subscribes_when_idle = false;
    bool subscribes_to_backlog = false;
};

queue_access choose_access(const scheduler_options& options, std::size_t queue,
                           const queue_traits& traits);

} // namespace taskwire::tools::scheduling
