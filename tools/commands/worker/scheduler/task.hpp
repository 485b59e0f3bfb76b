#pragma once

#include <commands/worker/scheduler/run_result.hpp>
#include <commands/worker/scheduler/task_event.hpp>
#include <commands/worker/scheduler/task_facts.hpp>

#include <cassert>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <variant>

namespace taskwire::tools::scheduling {

/// The states of a task in a worker.
///
///     delayed ──▶ waiting ──▶ running ──▶ completing ──▶ acknowledged
///      │   ▲         ▲ failed  │ │   ▲
///      ▼   │         └─ batch ─┘ ▼   │          any state ──▶ returning ──▶ acknowledged
///     postponing           signalled, restarting
///
/// In postponing, completing and returning, the task's messages are in the outbox.
namespace state {

/// The task is not due yet. A copy goes to a retry queue at `postpone_at`.
struct delayed {
    time_point due_at = {};
    time_point postpone_at = never;
    backoff pause{std::chrono::seconds{1}, std::chrono::seconds{30}};
};
/// The copy of a delayed task is being published to a retry queue.
struct postponing {
    delayed before;
    std::chrono::milliseconds retry_queue{0};
};
/// The task waits for a slot, or for its batch to fill.
struct waiting {
    time_point since = {};
};
struct running {
    std::size_t slot = 0;
};
/// The run could not start for lack of a resource.
struct restarting {
    std::size_t slot = 0;
    time_point at = {};
};
/// A stop signal has ended the run. The task fails at the time `at`, unless the worker also
/// receives a stop signal before that time.
struct signalled {
    std::size_t slot = 0;
    time_point at = {};
    run_result result = {};
};
/// The attempt has a result. The task's messages are published in this order: a copy if the task
/// has failed, the tasks for the next queue, the reply. Each kind waits until the previous kind is
/// confirmed.
struct completing {
    std::optional<std::size_t> slot = {}; // see scheduler::may_leave_slot
    task_end end = {};
    run_result result = {};
    bool has_copy = false;
    /// True once the failed task's copy is confirmed, or if the task needs no copy.
    bool sends_results = false;
    std::size_t chained_count = 0; // how many of run_output::next_tasks are published
    bool has_replied = false;
    std::size_t bytes = 0;        // the memory that the task's results take
    time_point stalls_at = never; // see scheduler::stall
    bool is_stalled = false;
};
/// The task is being handed back to its queue.
struct returning {};

} // namespace state

using task_state =
    std::variant<state::delayed, state::postponing, state::waiting, state::running,
                 state::restarting, state::signalled, state::completing, state::returning>;

/// The tasks that have left their slots, and await the confirms of their results.
struct unconfirmed_tasks {
    std::size_t count = 0;
    std::size_t stalled_count = 0;
    std::size_t bytes = 0;

    void add(const state::completing& attempt) {
        ++count;
        stalled_count += attempt.is_stalled ? 1 : 0;
        bytes += attempt.bytes;
    }
    void remove(const state::completing& attempt) {
        assert(count > 0 && bytes >= attempt.bytes && (stalled_count > 0 || !attempt.is_stalled));
        --count;
        stalled_count -= attempt.is_stalled ? 1 : 0;
        bytes -= attempt.bytes;
    }
};

/// The right to acknowledge a task. A claim ends when the delivery's channel closes. A redelivery
/// of the same task can replace a lost claim.
struct claim {
    delivery_number delivery = 0;
    origin from = {};
    time_point renew_at = never; // shortly before the broker takes the task back
    bool is_overdue = false;     // renew_at has passed, and there is no lease
    bool is_extendable = false;  // see task_facts::extends_timeout
};

/// How many runs of a task were interrupted.
struct crash_count {
    std::uint64_t count = 0;
    /// If true, the worker republishes the task with the count in a header, and that copy runs
    /// instead of this delivery.
    bool must_be_noted = false;
    bool is_local = false; // only this worker knows the count; see task_history
};

/// A task from its delivery until it is settled.
struct task {
    delivery_number number = 0;
    task_facts facts = {};
    task_state state = {};
    /// The broker reserves the task for this worker while the task has a claim or a lease. With
    /// neither, the broker delivers the task again.
    std::optional<scheduling::claim> claim = {};
    std::uint64_t lease = 0; // the number of the task's lease; 0 if the task has no lease
    crash_count crashes = {};
    bool is_counted = false; // the task has had a slot, and counts towards --max-tasks
    bool is_queue_deleted = false;
    std::optional<time_point> started_at = {};
    /// If set, this is the task's outcome, whatever the run reports.
    std::optional<task_outcome> abandoned_as = {};

    std::size_t queue() const { return facts.identity.queue; }
    task_name name() const { return {facts.identity, facts.id}; }
    template <class State>
    bool is() const {
        return std::holds_alternative<State>(state);
    }
    std::optional<std::size_t> slot() const {
        const auto slot_of = [](const auto& each) -> std::optional<std::size_t> {
            if constexpr (requires { each.slot; })
                return each.slot;
            else
                return std::nullopt;
        };
        return std::visit(slot_of, state);
    }
    bool is_in_progress() const { return slot() || is<state::completing>(); }
    bool may_have_crashed() const { return facts.marks.is_redelivered || crashes.count > 0; }
    /// True if the task has started, and therefore stays in this worker even if its claim is lost.
    bool is_active() const { return is_counted && !is<state::returning>(); }
    bool is_held_by_broker() const { return claim || lease != 0; }
    std::optional<std::chrono::milliseconds> ran_for(time_point now) const {
        if (!started_at)
            return std::nullopt;
        return std::chrono::ceil<std::chrono::milliseconds>(now - *started_at);
    }
};

/// Whether an operator can cancel a task in this worker.
enum class cancel_stage {
    possible,
    ending,   // the task has already been cancelled
    leaving,  // the task is moving to a retry queue or the work queue; cancel it there
    too_late, // the task has its final result
};

cancel_stage cancel_stage_of(const task& held);

enum class timer_name {
    delay,        // a delayed task is due, or the publish to its retry queue is tried again
    restart,      // see state::restarting
    signal_grace, // see state::signalled
    stall,        // see state::completing
    ack_deadline, // see claim::renew_at
};

struct timer {
    timer_name name = timer_name::ack_deadline;
    time_point at = never;
};

/// Returns the task's earliest timer. The outbox and the leases have their own timers.
timer next_timer(const task& held_task);

} // namespace taskwire::tools::scheduling
