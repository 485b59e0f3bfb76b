#pragma once

#include <commands/worker/intake/in_flight.hpp>
#include <commands/worker/scheduler/run_result.hpp>
#include <commands/worker/scheduler/task_event.hpp>
#include <commands/worker/stop_watchdog.hpp>
#include <commands/worker/worker_options.hpp>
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

/// *Lifetimes*: the request is valid only during the call that receives it, but a runner can keep
/// the shared pointers to the messages.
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
    /// Reports that the runs in the given slots have ended. The runner may call this from within
    /// start() or terminate().
    std::function<void(std::span<const std::size_t>, const scheduling::run_result&)> on_ended = {};
    /// For --stay-open: reports that the child in the given slot has taken its task. The runner may
    /// report the same task more than once.
    std::function<void(std::size_t)> on_started = {};
};

/// What a runner needs from the rest of the worker.
struct runner_traits {
    /// If true, tasks get an id and are recognized when they are redelivered, which costs time per
    /// task.
    bool identifies_tasks = true;
    /// The worker stops taking deliveries while it holds this many bytes or more.
    std::optional<std::size_t> buffer_limit = {};
};

/// A runner executes tasks. It knows nothing of queues, retries or acknowledgements, and the
/// scheduler knows nothing of runners. runners.hpp lists the runners and chooses one.
template <class Runner>
concept runner = requires(Runner each, const run_request& request, const delivery& task) {
    { Runner::traits } -> std::convertible_to<runner_traits>;
    /// True if the task can be part of a batch.
    { each.fits_batch(task) } -> std::same_as<bool>;
    /// Starts a run. The runner must report its end exactly once, with runner_context::on_ended.
    each.start(request);
    /// Ends a run early. Does nothing if the slot has no run.
    each.terminate(request.slot);
    /// The process is about to exit: ends all runs at once, and reports nothing.
    each.kill();
    /// For --share-stderr: the end of what the run in this slot has written so far.
    { each.recent_stderr(request.slot) } -> std::same_as<std::string_view>;
};

} // namespace taskwire::tools::worker
