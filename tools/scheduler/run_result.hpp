#pragma once

#include <chrono>
#include <optional>
#include <string>

namespace taskwire::tools::scheduling {

/// What a command's end means for its task.
enum class verdict {
    done,
    done_then_drain, // the command also asks the worker to end
    failed,
    stop_worker, // the command is at fault: it would fail for every task
    start_again, // the system is short of a resource, maybe not for long
    not_now,     // it has not begun, and goes back to its queue
};

/// How a task's command has ended.
struct run_result {
    verdict what = verdict::done;
    std::chrono::milliseconds wall_time{0};
    std::string error = {};              // why, in one line; its first word is the reason
    std::optional<int> exit_status = {}; // as in a shell: 128 + the signal's number
    std::string stderr_tail = {};
    bool may_succeed = true;   // false: the command does not take this body
    bool died_of_stop = false; // by a signal that the worker may have got, too
};

} // namespace taskwire::tools::scheduling
