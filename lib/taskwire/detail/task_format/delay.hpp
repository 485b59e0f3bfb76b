#pragma once

#include <algorithm>
#include <chrono>
#include <optional>
#include <vector>

/// Delayed tasks. Such a task passes through the retry queues of its work queue, one after another.
/// Each time it comes back, a consumer computes the remaining delay and chooses the next retry
/// queue. A fixed set of queues can therefore serve any delay.
namespace taskwire::detail::task_format {

/// The times of the retry queues that delayed tasks use, shortest first. They are fixed, because a
/// producer does not know the workers' --retry.
const std::vector<std::chrono::milliseconds>& delay_queue_times();

/// The times of all retry queues of a work queue with the retry delays `retries`, shortest first.
std::vector<std::chrono::milliseconds>
with_delay_queue_times(std::vector<std::chrono::milliseconds> retries);

enum class delay_step_kind {
    none,        // the task is due
    pause,       // wait in the worker: the time is shorter than that of any retry queue
    retry_queue, // wait in the retry queue with this time
};

/// Where a delayed task waits next, and for how long.
struct delay_step {
    delay_step_kind kind = delay_step_kind::none;
    std::chrono::milliseconds time{0};

    friend bool operator==(const delay_step&, const delay_step&) = default;
};

/// Chooses the longest retry queue that returns the task within `left`.
delay_step next_delay_step(std::chrono::milliseconds left);

/// The data that a task with a relative delay (--delay) carries in addition to its start time, so
/// that a wrong clock does not make it start early or late.
struct delay_note {
    /// The delay that remains when the task leaves its current queue. Only time in retry queues has
    /// been subtracted: the time that it spent waiting for a worker is unknown.
    std::chrono::milliseconds due_in{0};
    /// When the task is due by the broker's clock, since 1970. Never too early.
    std::optional<std::chrono::milliseconds> due_at = {};

    /// The note for a copy that goes into the retry queue with the time `wait`.
    delay_note after(std::chrono::milliseconds wait) const {
        return {due_in > wait ? due_in - wait : std::chrono::milliseconds{0}, due_at};
    }
    friend bool operator==(const delay_note&, const delay_note&) = default;
};

/// The retry queue that a task has just left, according to x-death.
struct retry_queue_exit {
    std::chrono::milliseconds time{0}; // the retry queue's delay
    std::chrono::seconds at{0};        // by the broker's clock, since 1970
};

/// How long a task must still wait.
struct delay_left {
    std::chrono::milliseconds time{0}; // 0 or less: it is due
    /// The time until the next check, if the task may be due earlier.
    std::chrono::milliseconds step_max = std::chrono::milliseconds::max();
    std::optional<delay_note> note = {}; // for copies of the task

    /// Where the task waits next, if this much of `time` is left.
    delay_step next_step(std::chrono::milliseconds left) const {
        return next_delay_step(std::min(left, step_max));
    }
    bool may_be_over() const { return step_max <= time; }
};

/// Clocks that differ by no more than this are trusted. A broker outage keeps tasks in their retry
/// queues for longer, which looks like a wrong clock, so the tolerance must cover a restart.
inline constexpr std::chrono::minutes clock_tolerance{5};

/// `by_clock` is the task's start time (producer's clock) minus the present (worker's clock).
delay_left remaining_delay(std::chrono::milliseconds by_clock, std::optional<delay_note> note,
                           const std::optional<retry_queue_exit>& from);

} // namespace taskwire::detail::task_format
