#pragma once

#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace taskwire::tools::scheduling {

/// The outcome of a task in this worker; up to `failed` it is acknowledged.
enum class task_fate {
    done,
    retried,     // its copy waits in a rung
    failed,      // and its copy is in the failed queue, or is not wanted
    handed_back, // to the queue
    redelivered, // its channel has closed, so the broker delivers it again
    deleted,     // not finished, and its queue was deleted
};

/// As logs and metrics call them.
inline constexpr std::array<std::string_view, 6> task_fate_names{
    "done", "retried", "failed", "handed_back", "redelivered", "deleted"};

struct task_end {
    task_fate fate = task_fate::done;
    std::chrono::milliseconds wall_time{0};
    std::chrono::milliseconds retry_in{0}; // if it is retried
    bool is_evidence = false;              // that the command fails whatever the task
};

/// What has happened to a task, or to all of them, as data: `describe()` of the worker makes the
/// line for people.
struct task_event {
    enum class kind {
        over,    // `end` tells how; all other events come before it
        begun,   // its `attempt`
        written, // `count` bodies are done; they have no other event
        printed, // `error`: a line of its command on stderr
        noticed, // `error`: something about its command, which runs on

        // a run that has not succeeded
        batch_failed,      // `error`; its `count` tasks run alone
        not_started,       // `error`; tried again in `time`
        ended_with_worker, // `error`: the signal was for both
        retried,           // `error`; attempt `count` in `time`
        kept,              // `error`; in the failed queue
        dropped,           // `error`
        not_kept,          // `error`: no queue takes its copy
        stop_asked,        // `error`: why its command, or a rule, wants the worker to end
        command_unusable,  // `error`: it would fail for every task

        // deliveries that are no new tasks
        runs_lost,     // `count` of its runs have ended without a result
        known_as_done, // only its acknowledgement was lost
        runs_already,
        delayed, // it is not due; it waits for `time`

        // settled late, or not
        taken_back,         // by the broker: `error`, and its `remedy`; `task` may be unknown
        acknowledged_later, // when it is delivered again
        runs_again,         // though it is done
        ack_lost,           // the same, and it was reported as done
        queue_deleted,      // `count`: 1 if it has ended all the same
        killed_on_loss,     // as --on-lost says
        killed_unrecognizable,

        // runs for longer than the broker waits for an acknowledgement
        overdue,    // after `time`: the run will be lost
        leased,     // after `time`: a queue of its own keeps it
        lease_held, // in `queue`
        lease_sole, // only `queue` has it
        lease_doubtful,
        lease_lost,
        lease_left, // `queue` cannot be deleted: `error`

        breaker_opened, // after `count` failures
        breaker_closed,
    };
    kind what = kind::over;
    std::string task = {}; // its id
    std::string error = {};
    std::string queue = {};
    std::uint64_t count = 0;
    std::chrono::milliseconds time{0};
    task_end end = {};
    std::string remedy = {};
    std::optional<std::size_t> from = {}; // the number of the task's queue
    std::uint64_t attempt = 0;            // 0: unknown
    std::optional<int> exit_status = {};
};

} // namespace taskwire::tools::scheduling
