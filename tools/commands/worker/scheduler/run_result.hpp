#pragma once

#include <chrono>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace taskwire::tools::scheduling {

/// What the end of a run means for its task.
enum class run_status {
    done,
    done_then_drain, // the command also asks the worker to exit
    failed,
    stop_worker,   // the runner is broken, and would fail for every task
    await_command, // the command is missing, perhaps only while a deploy replaces it
    start_again,   // the system is short of a resource, perhaps only briefly
    not_now,       // the task has not started, and goes back to its queue
};

/// What a run has printed for --reply or --then.
struct run_output {
    std::string bytes;
    std::vector<std::string_view> next_tasks; // parts of `bytes`; none unless the run has succeeded
};

/// How a run has ended.
struct run_result {
    run_status status = run_status::done;
    std::chrono::milliseconds wall_time{0};
    std::string error = {};              // one line; its first word is the reason
    std::optional<int> exit_status = {}; // as in a shell: 128 + the signal's number
    std::string stderr_tail = {};
    bool may_succeed = true;   // false: the runner cannot take this task at all
    bool died_of_stop = false; // by a signal that the worker may have received, too
    /// Until the next attempt, if there is one, instead of the retry policy's delay.
    std::optional<std::chrono::milliseconds> requested_delay = {};
    std::shared_ptr<const run_output> output = {}; // null if it was printed as usual
};

inline bool is_success(const run_result& result) {
    return result.status == run_status::done || result.status == run_status::done_then_drain;
}

} // namespace taskwire::tools::scheduling
