#pragma once

#include <commands/worker/scheduler/types.hpp>

#include <chrono>
#include <cstdint>
#include <vector>

namespace taskwire::tools::scheduling {

constexpr std::uint64_t batches_for(std::uint64_t task_count, std::uint64_t batch_size) {
    return (task_count + batch_size - 1) / batch_size;
}

/// How many tasks of one queue the worker holds, and how many more it may take.
struct queue_capacity {
    std::uint64_t running = 0;   // busy slots
    std::uint64_t held = 0;      // tasks that have not started
    std::uint64_t incoming = 0;  // tasks that are being fetched
    std::uint64_t run_limit = 0; // further runs that the breaker and prefetch share allow
    std::uint64_t batch_size = 1;
    /// The time at which the held tasks start even as a partial batch; `never` if no task is
    /// waiting.
    time_point batch_due_at = never;
    /// The held tasks came from a pinned consumer, and must compete with the other queues for a
    /// slot.
    bool needs_turn = false;
    /// No task may arrive now, so even idle consumers are cancelled.
    bool is_halted = false;
    bool is_paused = false;
};

/// The worker's room: how many more runs and tasks its limits allow at one moment. Tasks that the
/// worker holds but has not started are not yet subtracted.
struct capacity {
    std::uint64_t run_limit = 0;  // runs that the free slots and the rate allow
    std::uint64_t task_limit = 0; // tasks that --max-tasks allows
    std::chrono::milliseconds batch_wait{0};
    bool is_draining = false;
    /// True if a slot is free, but no task is known to be ready. The worker asks for a shared
    /// permit only once it knows of a task.
    bool awaits_backlog = false;
    bool is_rate_bound = false; // a rate limit leaves several slots idle
    bool has_lease = false;
    std::vector<queue_capacity> queues = {};
};

} // namespace taskwire::tools::scheduling
