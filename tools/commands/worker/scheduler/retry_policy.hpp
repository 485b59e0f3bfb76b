#pragma once

#include <commands/worker/scheduler/exit_statuses.hpp>
#include <common/task_format/retry_delays.hpp>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>

namespace taskwire::tools::scheduling {

/// What happens to a task whose run has failed.
enum class failure_action {
    retry,
    keep, // in the failed queue
    drop,
    stop, // stop the worker; the task goes back to its queue
};

struct failed_run {
    std::uint64_t attempt = 1;           // the attempt's number; crashes do not count
    std::uint64_t lost_runs = 0;         // see crash_marks
    std::optional<int> exit_status = {}; // as in a shell
    bool may_succeed = true;             // false: it would fail each time
};

/// After which delays a failed task is tried again, and where it ends.
struct retry_policy {
    struct decision {
        failure_action action = failure_action::keep;
        std::chrono::milliseconds delay{0}; // before the next attempt
    };

    retry_delays delays;
    std::optional<std::uint64_t> attempt_count_max = {}; // besides what the delays allow
    std::uint64_t lost_run_count_max = 3;
    exit_statuses final_statuses = exit_statuses{}.set(65); // never tried again; 65: bad input
    unsigned jitter_percent = 10;
    failure_action at_end = failure_action::keep;

    decision decide(const failed_run& run) const;

    /// True if the task has lost so many runs that it must not start another.
    bool is_worn_out(std::uint64_t lost_runs) const { return lost_runs >= lost_run_count_max; }

    /// The number of attempts after which a task is not tried again; empty if there is none.
    std::optional<std::uint64_t> attempt_limit() const;

    /// Returns up to jitter_percent less than `delay`, depending on `seed`, so that tasks that
    /// failed together do not return together. Jitter cannot lengthen the delay, because the retry
    /// queue's TTL ends the wait.
    std::chrono::milliseconds add_jitter(std::chrono::milliseconds delay, std::size_t seed) const;
};

} // namespace taskwire::tools::scheduling
