#pragma once

#include <commands/worker/connections.hpp>
#include <commands/worker/work_queue.hpp>
#include <commands/worker/worker_options.hpp>
#include <common/console/reporter.hpp>
#include <queues/broker/advice.hpp>
#include <queues/broker/queue_traits.hpp>

#include <variant>

namespace taskwire::tools::worker {

/// How a queue must be read, or why the worker cannot use it.
using setup_result = std::variant<queue_inspection, advice>;

/// True if the worker must know a queue's traits. It need not know them if it only consumes one
/// task for each slot, because that works with every queue.
bool depends_on_traits(const worker_options& options);

/// See inspect_queue. *Errors*: throws taskwire::error.
asio::awaitable<queue_inspection> inspect(connections& over, const work_queue& queue,
                                          const worker_options& options, bool needs_all);

/// Creates the queue if it is missing and may be created, and adds its bindings. Warns of a broker
/// that can lose retries. Notes whether the failed queue exists. Safe to repeat.
/// *Errors*: throws taskwire::error.
asio::awaitable<setup_result> set_up(connections& over, work_queue& queue,
                                     const worker_options& options, reporter& say);

} // namespace taskwire::tools::worker
