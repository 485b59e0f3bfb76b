#pragma once

#include <commands/worker/scheduler/options.hpp>
#include <common/task_format/queue_traits.hpp>

#include <cstddef>
#include <variant>

namespace taskwire::tools::scheduling {

/// Long-lived consumers whose prefetch matches the worker's room for tasks. The consumers are
/// cancelled while the worker has no room.
struct standing_consumers {
    std::size_t count = 0;
    std::size_t prefetch = 1;  // per consumer
    std::size_t remainder = 0; // this many consumers get a prefetch that is higher by one
};

/// The most consumers that a worker keeps on one queue; further slots share these consumers. Each
/// consumer has its own channel, and from RabbitMQ 4.4.1 on a connection may have only 256 channels
/// by default. The remaining channels are for the worker's services, and for channels that are
/// still closing.
inline constexpr std::size_t consumer_count_max = 200;

/// Like standing_consumers, but the last consumer stays subscribed even while the worker has no
/// room for another task. A pinned consumer is used for a queue that has a single active consumer,
/// or that may be deleted when it has no consumer.
struct pinned_consumer {
    enum class release {
        at_exit,
        at_lease, // cancel while a task has a lease, because that task can run for hours
        between_tasks,
    };

    standing_consumers consumers = {1};
    release released = release::at_exit;
    /// If true, the consumer also stays during a drain, until the queue's running tasks have ended.
    bool is_single_active = false;
};

/// The worker polls the queue, and fetches tasks when it has room for them.
struct fetching {
    /// An additional consumer with a prefetch of 1. This consumer brings the first task of a batch,
    /// or keeps the queue from being deleted.
    enum class consumer { none, standing, pinned };

    consumer beside = consumer::none;
};

/// How the worker takes tasks from one queue; std::monostate while the queue is closed.
///
/// The worker never gives the broker credit for more tasks than it has room to start. Only a
/// pinned_consumer is exempt. Credit cannot be withdrawn safely: a delivery that is in flight
/// during a cancel is redelivered, and RabbitMQ up to 4.2 counts that as a failed delivery. So
/// where several queues or a batch compete for the room, the worker gives credit only for one fetch
/// at a time.
using queue_access = std::variant<std::monostate, standing_consumers, pinned_consumer, fetching>;

queue_access choose_access(const scheduler_options& options, std::size_t queue,
                           const queue_traits& traits);

/// All consumers that the queue may have, including a pinned consumer.
standing_consumers consumers_of(const queue_access& access);
/// Returns null if the queue has no pinned consumer.
const pinned_consumer* pin_of(const queue_access& access);
bool is_single_active(const queue_access& access);
/// True if the queue's tasks arrive whether or not a slot is free, and must therefore compete for a
/// slot with the worker's other queues.
bool needs_turns(const scheduler_options& options, const queue_access& access);

/// The purposes for which a fetch from one queue may use a temporary consumer. Any other fetch is a
/// basic.get.
struct consumer_uses {
    bool bulk = false;       // to take many tasks at once
    bool timeout = false;    // to extend the broker's consumer timeout
    bool federation = false; // a federated queue pulls from its upstream only for a consumer
};

consumer_uses choose_consumer_uses(const scheduler_options& options, const queue_access& access,
                                   const queue_traits& traits);

} // namespace taskwire::tools::scheduling
