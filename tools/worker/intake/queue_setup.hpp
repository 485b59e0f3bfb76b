#pragma once

#include <broker/advice.hpp>
#include <console/reporter.hpp>
#include <scheduler/options.hpp>
#include <worker/options/options.hpp>
#include <worker/work_queue.hpp>

#include <taskwire/client.hpp>

#include <variant>

namespace taskwire::tools::worker {

/// How a queue must be read, or why the worker cannot use it.
using setup_result = std::variant<scheduling::queue_traits, advice>;

/// Creates the queue if it is missing and may be created, and adds its bindings. Warns of a broker
/// that can lose retries. Safe to repeat. *Errors*: throws taskwire::error.
asio::awaitable<setup_result> set_up(client on, const work_queue& queue,
                                     const worker_options& options, reporter& say);

} // namespace taskwire::tools::worker
