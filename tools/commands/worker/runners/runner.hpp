#pragma once

#include <commands/worker/intake/in_flight.hpp>
#include <commands/worker/options/options.hpp>
#include <commands/worker/scheduler/run_result.hpp>
#include <commands/worker/scheduler/task_event.hpp>
#include <commands/worker/stop_watchdog.hpp>
#include <common/console/reporter.hpp>
#include <common/io/output.hpp>

#include <concepts>
#include <cstddef>
#include <functional>
#include <memory>
#include <optional>
#include <span>

namespace taskwire::tools {
class descendants;
}

namespace taskwire::tools::worker {

/// *Lifetimes*: it is valid during the call that receives it; a runner can share the messages.
struct run_request {
    std::size_t slot = 0;                        // from 0; identifies the run until it ends
    std::span<const held_delivery* const> tasks; // one, or a batch
    bool is_again = false;                       // the tasks may have started before
};

/// What a worker offers its runner. *Lifetimes*: all references are borrowed.
struct runner_context {
    strand executor;
    const worker_options& options;
    reporter& log;
    output& out; // stdout
    std::shared_ptr<descendants> family;
    stop_watchdog& watchdog;
    std::function<void(const scheduling::task_event&)> on_event;
    /// The runs in these slots have ended. It may be called from within start() or terminate().
    std::function<void(std::span<const std::size_t>, const scheduling::run_result&)> on_ended = {};
    /// For --stay-open: the child in that slot has taken its task. It may be called repeatedly.
    std::function<void(std::size_t)> on_started = {};
};

/// What a runner needs from the rest of the worker.
struct runner_traits {
    /// Tasks get an id, and are recognized when they are redelivered. That costs time per task.
    bool identifies_tasks = true;
    /// The worker stops taking deliveries while it holds this many bytes or more.
    std::optional<std::size_t> buffer_limit = {};
};

/// A runner executes tasks. It knows nothing of queues, retries or acknowledgements, and the
/// scheduler knows nothing of it. runners.hpp lists the runners and chooses one.
template <class Runner>
concept runner = requires(Runner each, const run_request& request, const delivery& task) {
    { Runner::traits } -> std::convertible_to<runner_traits>;
    /// True if the task can be part of a batch.
    { each.fits_batch(task) } -> std::same_as<bool>;
    /// runner_context::on_ended must follow, once.
    each.start(request);
    /// Ends a run early. Does nothing if the slot has no run.
    each.terminate(request.slot);
    /// The process is about to exit: ends all runs at once, and reports nothing.
    each.kill();
    /// For --share-stderr: the end of what the run in this slot has written so far.
    { each.recent_stderr(request.slot) } -> std::same_as<std::string_view>;
};

} // namespace taskwire::tools::worker
