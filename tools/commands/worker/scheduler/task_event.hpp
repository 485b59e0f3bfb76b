#pragma once

#include <commands/worker/scheduler/types.hpp>

#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace taskwire::tools::scheduling {

/// How a task has left this worker.
enum class task_outcome {
    done,
    retried,     // its copy waits in a retry queue
    failed,      // its copy is in the failed queue, or the task was dropped
    handed_back, // it was returned to its queue unfinished
    redelivered, // its channel has closed, so the broker delivers it again
    deleted,     // it is unfinished, and its queue was deleted
};

inline constexpr std::array all_outcomes{task_outcome::done,        task_outcome::retried,
                                         task_outcome::failed,      task_outcome::handed_back,
                                         task_outcome::redelivered, task_outcome::deleted};

/// The name of the outcome in logs and metrics.
constexpr std::string_view name_of(task_outcome outcome) {
    switch (outcome) {
    case task_outcome::done:
        return "done";
    case task_outcome::retried:
        return "retried";
    case task_outcome::failed:
        return "failed";
    case task_outcome::handed_back:
        return "handed_back";
    case task_outcome::redelivered:
        return "redelivered";
    case task_outcome::deleted:
        return "deleted";
    }
    return {};
}

/// True if the attempt has a result, so that the task is acknowledged.
constexpr bool is_finished(task_outcome outcome) {
    return outcome == task_outcome::done || outcome == task_outcome::retried ||
           outcome == task_outcome::failed;
}

struct task_end {
    task_outcome outcome = task_outcome::done;
    std::chrono::milliseconds wall_time{0};
    std::chrono::milliseconds retry_in{0}; // if it is retried
    bool points_at_command = false;        // the failure suggests that any task would fail
};

/// The names are also those of the JSON log. Each comment names the members of task_event that are
/// set for that kind of event.
enum class event_kind {
    over,    // `end`; the last event of a task
    begun,   // `attempt`, `waited`
    printed, // `error`: a line of the command's stderr
    noticed, // `error`: a remark about a command that keeps running

    // a run that did not succeed
    batch_failed,      // `error`; the batch's `count` tasks run again, one at a time
    not_started,       // `error`; the start is tried again after `time`
    ended_with_worker, // `error`; the signal that ended the command also stops the worker
    retried,           // `error`; attempt `count` follows after `time`
    kept,              // `error`; the task was moved to the failed queue
    dropped,           // `error`
    not_kept,          // `error`; no queue accepts the task's copy, so the task is requeued
    result_not_sent,   // its reply or its chained tasks are not confirmed, so it runs again
    stop_asked,        // `error`: why the command or the retry policy stops the worker
    command_unusable,  // `error`; the command would fail for every task

    // deliveries that do not start a run
    runs_lost,     // `count` of the task's earlier runs were interrupted
    known_as_done, // the task is done, and only its acknowledgement was lost
    runs_already,
    delayed, // the task is not due, and waits for `time`

    // late or lost acknowledgements
    taken_back,         // `error`, `remedy`; the broker took a task back; `task_id` may be ""
    acknowledged_later, // the task is done, and will be acknowledged when it is redelivered
    runs_again,         // the task is done, but will be redelivered and run again
    ack_lost,           // like runs_again, but the task has already been reported as done
    queue_deleted,      // `count` is 1 if the task has finished anyway
    killed_on_loss,     // because of --on-lost kill
    killed_unrecognizable,

    // runs that outlast the broker's consumer timeout
    overdue,    // the task has run for `time`, and the broker will take it back
    leased,     // the task has run for `time`, and moves to a lease
    lease_held, // `lease_queue` now holds a copy of the task
    lease_sole, // only `lease_queue` has the task
    lease_doubtful,
    lease_lost,
    lease_left, // `lease_queue` cannot be deleted: `error`

    breaker_opened, // after `count` failures
    breaker_closed,
};

/// Something that has happened to a task or a queue. report/event_text.hpp turns it into a message.
struct task_event {
    event_kind kind = event_kind::over;
    std::string task_id = {};
    std::string error = {};
    std::string lease_queue = {};
    std::uint64_t count = 0;
    std::chrono::milliseconds time{0};
    task_end end = {};
    std::string remedy = {};
    std::optional<std::size_t> queue = {};
    std::uint64_t attempt = 0; // 0: unknown
    std::optional<int> exit_status = {};
    std::optional<std::chrono::milliseconds> waited = {}; // since the task became ready
    std::optional<delivery_number> task_number = {};
};

} // namespace taskwire::tools::scheduling
