#pragma once

#include <commands/worker/scheduler/run_result.hpp>
#include <commands/worker/scheduler/task_event.hpp>
#include <commands/worker/scheduler/types.hpp>
#include <common/task_format/format.hpp>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <variant>
#include <vector>

namespace taskwire::tools::scheduling {

enum class destination {
    // for copies of the task
    work_queue,
    retry_queue,
    failed_queue,
    // for the task's results
    next_queue,
    reply_queue,
};

/// A message that the broker must confirm before a task is acknowledged: a copy of the task, or one
/// of its results.
struct outgoing {
    destination to = destination::work_queue;
    std::chrono::milliseconds retry_queue{0}; // the delay that identifies the retry queue
    std::uint64_t lost_runs = 0;
    /// Why the task failed, if it did.
    std::optional<run_result> failure = {};
    /// The time until the next attempt, if the task has failed and will be retried.
    std::optional<std::chrono::milliseconds> retry_in = {};
    /// Empty if the task never started.
    std::optional<std::chrono::milliseconds> ran_for = {};
    std::optional<delay_note> delay = {};
    /// If set, the copy is a delayed task that starts after this time. The copy may pass through
    /// further retry queues after `retry_queue`.
    std::optional<std::chrono::milliseconds> starts_in = {};

    std::shared_ptr<const run_result> result = {}; // null for a copy of the task
    std::size_t position = 0;                      // the index in run_output::next_tasks
    unsigned refusal_count = 0;                    // how often the broker has refused this message
    /// Distinguishes queues with the same value of `to`: the index of the task's queue, or a hash
    /// of the reply address.
    std::size_t address = 0;
    bool wants_reply = false; // the task's caller gets its final outcome
};

/// What the scheduler asks its driver to do. "Result:" names the scheduler function that the driver
/// calls with the action's result.
namespace action {

// --- taking tasks

/// Start a consumer, and keep it running until `cancel`.
struct subscribe {
    std::size_t consumer = 0;
    std::size_t queue = 0;
    std::size_t prefetch = 1;
};
/// Result: on_unsubscribed, after the last delivery.
struct cancel {
    std::size_t consumer = 0;
    /// If true, the driver waits until no delivery is in flight before it cancels, because the
    /// consumer still has credit.
    bool awaits_quiet = false;
};
/// Ask how many tasks are ready. Result: on_polled.
struct poll {
    std::size_t queue = 0;
};
/// Take up to `count` tasks. Result: on_delivery for each, then on_fetched.
struct fetch {
    std::size_t queue = 0;
    std::size_t count = 1;
    /// A probe is a fetch from a queue that reports no tasks, but may be a quorum queue without a
    /// leader. A fetch from such a queue can make the broker close the connection, so a probe must
    /// not use the connection that holds the other tasks.
    bool is_probe = false;
    bool uses_consumer = false; // fetch through a temporary consumer; see consumer_uses
};

/// The worker takes no more tasks. This is only a notice: each consumer gets its own `cancel`.
struct drain {};

// --- running tasks

/// Result: on_runs_ended.
struct run {
    std::size_t slot = 0; // from 0
    delivery_number task = 0;
    std::vector<delivery_number> batch = {}; // further tasks for the same run
    std::uint64_t lost_runs = 0;
    bool is_again = false; // the task may have started before
};
/// End a run early. on_runs_ended still follows.
struct terminate {
    std::size_t slot = 0;
};

// --- ending tasks

/// Result: on_published.
struct publish {
    std::uint64_t number = 0;
    delivery_number task = 0;
    outgoing message = {};
};
/// Acknowledge or requeue a delivery.
struct settle {
    delivery_number delivery = 0;
    bool requeues = false;
    bool reports_sent = false; // result: on_ack_sent
    /// Result: on_ack_received, once the channel has answered a later request or has closed.
    bool reports_received = false;
};
/// The delivery and its message are no longer needed.
struct forget {
    delivery_number delivery = 0;
};

// --- leases

enum class lease_operation { declare, publish, take_oldest, remove };
/// Result: on_lease_answer.
struct lease {
    std::uint64_t lease = 0;
    delivery_number task = 0;
    lease_operation operation = lease_operation::declare;
    std::string queue = {};
    /// For `publish`, the sequence number of the new copy. `take_oldest` acknowledges the oldest
    /// copy only if that copy's number is at most this value.
    std::uint64_t turn = 0;
    std::vector<std::string> left = {}; // the queues to remove
    outgoing copy = {};
};
/// Delete the queue of a lease that has ended. Result: on_lease_deleted.
struct delete_lease {
    std::string queue = {};
};

} // namespace action

/// A task_event has no result. The driver passes the event to the log, the metrics and the
/// lifecycle.
using any_action =
    std::variant<action::subscribe, action::cancel, action::poll, action::fetch, action::drain,
                 action::run, action::terminate, action::publish, action::settle, action::forget,
                 action::lease, action::delete_lease, task_event>;

} // namespace taskwire::tools::scheduling
