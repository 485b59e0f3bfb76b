#pragma once

#include <scheduler/exit_statuses.hpp>
#include <task_format/retry_delays.hpp>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>

namespace taskwire::tools::scheduling {

/// What becomes of a task whose run has failed.
enum class next_step {
    retry,
    keep, // in the failed queue
    drop,
    stop, // the worker; the task goes back to its queue
};

/// What counts when a run has failed.
struct failed_run {
    std::uint64_t attempt = 1;           // its number; a lost run has none of its own
    std::uint64_t lost_runs = 0;         // see crash_marks
    std::optional<int> exit_status = {}; // as in a shell
    bool may_succeed = true;             // false: it would fail each time
};

/// The rules for failed tasks: after which delays they are tried again, and where they end. A task
/// waits for its next attempt in a rung, a queue for that delay alone.
struct ladder {
    struct step {
        next_step what = next_step::keep;
        std::chrono::milliseconds delay{0}; // before the next attempt
    };

    retry_delays delays;
    std::optional<std::uint64_t> attempt_count_max = {}; // besides what the delays allow
    std::uint64_t lost_run_count_max = 3;
    exit_statuses final_statuses = exit_statuses{}.set(65); // never tried again; 65: bad input
    unsigned jitter_percent = 10;
    next_step at_end = next_step::keep;

    step decide(const failed_run& run) const;

    /// True if the task has cost so many runs that it must not begin another.
    bool is_worn_out(std::uint64_t lost_runs) const { return lost_runs >= lost_run_count_max; }

    /// The number of attempts after which a task is not tried again; nothing: there is none.
    std::optional<std::uint64_t> attempt_limit() const;

    /// Up to jitter_percent less than `delay`, so that tasks that failed together do not come back
    /// together. `lot` is any number; it decides how much. Never more: the rung itself ends it.
    std::chrono::milliseconds spread(std::chrono::milliseconds delay, std::size_t lot) const;
};

} // namespace taskwire::tools::scheduling
