#include <commands/worker/runners/verdict.hpp>

#include <common/units/duration.hpp>

#include <cerrno>
#include <csignal>
#include <cstring>
#include <format>
#include <system_error>

namespace taskwire::tools::worker {

namespace {

constexpr int status_not_found = 127;
constexpr int status_signal_base = 128;

std::string describe_signal(int signal) {
    const char* const name = ::sigdescr_np(signal);
    return name != nullptr ? std::format("signal {} ({})", signal, name)
                           : std::format("signal {}", signal);
}

} // namespace

using scheduling::run_status;

run_status judge(const child_result& result, const scheduling::exit_statuses& stop_codes) {
    switch (result.how) {
    case ending::exited:
        if (result.exit_code >= 0 && stop_codes[static_cast<std::size_t>(result.exit_code) & 0xFF])
            return run_status::done_then_drain;
        return result.exit_code == 0 ? run_status::done : run_status::failed;
    case ending::signaled:
    case ending::timed_out:
        return run_status::failed;
    case ending::could_not_execute:
        // E2BIG means that this task's arguments or variables are too large, so the task fails.
        // Errors such as ENOMEM are not caused by the task, so the start is tried again.
        if (result.error == E2BIG)
            return run_status::failed;
        // The command was executable at start-up, so it may be missing only for a moment.
        if (result.error == ENOENT || result.error == EACCES)
            return run_status::await_command;
        return is_program_missing(result.error) ? run_status::stop_worker : run_status::start_again;
    case ending::could_not_start:
        return is_lasting(result.error) ? run_status::stop_worker : run_status::start_again;
    }
    return run_status::failed;
}

std::string describe(const child_result& result) {
    switch (result.how) {
    case ending::exited:
        return std::format("exit status {}", result.exit_code);
    case ending::signaled:
        return describe_signal(result.signal);
    case ending::timed_out:
        return std::format("timeout after {}", spell_duration(result.timeout));
    case ending::could_not_execute:
        return "cannot execute: " + explain_exec(result);
    case ending::could_not_start:
        return std::format("cannot start: {}: {}", result.failed_call,
                           std::generic_category().message(result.error));
    }
    return {};
}

std::string describe(child_notice what, pid_t command) {
    switch (what) {
    case child_notice::stopped:
        return std::format("a signal has stopped its command; resume it with kill -CONT {}",
                           command);
    case child_notice::unreachable:
        return "its command is running as another user, and cannot be terminated";
    case child_notice::outlived:
        return "terminating the processes that still run after the child's exit (see --kill-after)";
    }
    return {};
}

std::string explain(const child_result& result) {
    if (result.how == ending::could_not_execute)
        return "unfit for the command: " + explain_exec(result);
    const std::string what = describe(result);
    return result.stderr_last_line.empty() ? what : what + ": " + result.stderr_last_line;
}

int shell_status(const child_result& result) {
    if (result.how == ending::could_not_execute)
        return result.error == ENOENT ? status_not_found : status_not_executable;
    return result.signal != 0 ? status_signal_base + result.signal : result.exit_code;
}

namespace {

bool died_of_stop(const child_result& result) {
    return result.how == ending::signaled &&
           (result.signal == SIGTERM || result.signal == SIGINT || result.signal == SIGHUP);
}

} // namespace

std::optional<scheduling::run_result> check_headers(const delivery& task) {
    const std::error_code fault = task.headers_fault();
    if (!fault)
        return std::nullopt;
    return scheduling::run_result{.status = run_status::failed,
                                  .error = "unfit to be read: in its headers " + fault.message(),
                                  .may_succeed = false};
}

scheduling::run_result to_failure(const child_result& result) {
    return {.status = run_status::failed,
            .wall_time = result.wall_time,
            .error = explain(result),
            .exit_status = shell_status(result),
            .stderr_tail = result.stderr_tail,
            // If the command cannot be executed with this body, it never will be.
            .may_succeed = result.how != ending::could_not_execute,
            .died_of_stop = died_of_stop(result)};
}

scheduling::run_result judge_partial_read(const child_result& result) {
    scheduling::run_result failure = to_failure(result);
    failure.error = "exit status 0 after reading only a part of the batch";
    return failure;
}

scheduling::run_result to_run_result(const child_result& result,
                                     const scheduling::exit_statuses& stop_codes) {
    const run_status status = judge(result, stop_codes);
    if (status == run_status::failed)
        return to_failure(result);
    return {.status = status,
            .wall_time = result.wall_time,
            .error = describe(result),
            .exit_status =
                result.how == ending::exited ? std::optional(result.exit_code) : std::nullopt,
            .stderr_tail = result.stderr_tail};
}

} // namespace taskwire::tools::worker
