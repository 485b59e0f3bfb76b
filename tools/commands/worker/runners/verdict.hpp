#pragma once

#include <commands/worker/scheduler/exit_statuses.hpp>
#include <commands/worker/scheduler/run_result.hpp>
#include <common/process/child.hpp>

#include <taskwire/message.hpp>

#include <optional>
#include <string>

namespace taskwire::tools::worker {

scheduling::run_status judge(const child_result& result,
                             const scheduling::exit_statuses& stop_codes);

/// What happened, without its cause: "exit status 3", "signal 9 (Killed)", "timeout after 2s".
std::string describe(const child_result& result);

/// Describes why the command with this process id has not ended.
std::string describe(child_notice what, pid_t command);

/// Why a task has failed, in one line for people: describe() and the last line of stderr. Its first
/// word is the reason, for programs: exit, signal, timeout or unfit.
std::string explain(const child_result& result);

constexpr int status_not_executable = 126;

/// As in a shell: 128 + the signal's number; 127 and 126 if the command cannot be executed.
int shell_status(const child_result& result);

/// The result for a task whose headers cannot be decoded; nothing if they can.
std::optional<scheduling::run_result> check_headers(const delivery& task);

/// A failed attempt, whatever the exit status.
scheduling::run_result to_failure(const child_result& result);

/// The result of a batch whose command has succeeded without reading all bodies.
scheduling::run_result judge_partial_read(const child_result& result);

/// Converts the way a command has ended into the result that the scheduler acts on.
scheduling::run_result to_run_result(const child_result& result,
                                     const scheduling::exit_statuses& stop_codes);

} // namespace taskwire::tools::worker
