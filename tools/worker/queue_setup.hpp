#pragma once

#include <broker/advice.hpp>
#include <console/reporter.hpp>
#include <worker/options.hpp>
#include <worker/work_queue.hpp>

#include <taskwire/client.hpp>

#include <optional>

namespace taskwire::tools::worker {

/// Creates the queue if it is missing and may be created, and adds its bindings. Returns why a
/// worker cannot use it; nothing if it can. Warns of a broker that can lose retries. Safe to
/// repeat. *Errors*: throws taskwire::error.
asio::awaitable<std::optional<advice>> set_up(client on, const work_queue& queue,
                                              const worker_options& options, reporter& say);

} // namespace taskwire::tools::worker
