#include <common/process/child_process.hpp>

#include <common/process/error_line.hpp>
#include <common/process/interpreter.hpp>
#include <common/process/session.hpp>

#include <sys/wait.h>

#include <algorithm>
#include <cerrno>
#include <csignal>
#include <unistd.h>
#include <utility>

namespace taskwire::tools {

namespace {

bool is_executable(const std::string& path) {
    return ::access(path.c_str(), X_OK) == 0;
}

bool has_succeeded(pid_t uncollected) {
    siginfo_t end{};
    return ::waitid(P_PID, static_cast<id_t>(uncollected), &end, WEXITED | WNOHANG | WNOWAIT) ==
               0 &&
           end.si_code == CLD_EXITED && end.si_status == 0;
}

} // namespace

/// Without an executor to run the handlers, this is the last chance to collect the process.
child::process::~process() {
    send(SIGKILL);
    if (is_uncollected())
        ::waitpid(pid_, nullptr, WNOHANG);
    if (spec_.family && pid_ > 0)
        spec_.family->remove(pid_);
}

bool child::process::send(int signal) const {
    if (!is_uncollected() && stage_ != stage::lingering)
        return true; // it is gone
    if (is_uncollected() && ::getsid(pid_) != pid_)
        return ::kill(pid_, signal) == 0; // it is about to make its session
    return signal_session(pid_, signal);
}

void child::process::end_by(int signal) {
    if (!send(signal))
        tell_of(child_notice::unreachable);
}

void child::process::on_exit() {
    result_.wall_time =
        std::chrono::duration_cast<std::chrono::milliseconds>(clock::now() - started_at_);
    if (spec_.on_exit && stage_ != stage::abandoned)
        spec_.on_exit();
    if (stage_ == stage::abandoned) {
        collect();
    } else if (stopping_ != stopping::no) {
        collect();
        stage_ = stage::lingering;
        await_session();
    } else {
        stage_ = stage::exited;
        stop_timer_.cancel();
        await_pipes();
    }
}

/// Waits until a terminated session has no members: a process that still cleans up has kill_after
/// for it, and the task lasts as long. The kernel sends no event for this, hence the polling. The
/// session's id is not reused while it has members, and hardly between two polls.
void child::process::await_session() {
    // In the kernel, or because it belongs to another user.
    const bool is_stuck =
        killed_at_ != clock::time_point::max() && clock::now() - killed_at_ > spec_.pipe_grace;
    if (is_stuck || members_of(pid_).empty()) {
        stage_ = stage::exited;
        stop_timer_.cancel();
        await_pipes();
        return;
    }
    wait_timer_.expires_after(poll_interval_.next());
    wait_timer_.async_wait([self = self_.lock()](const asio::error_code& error) {
        if (!error && self->stage_ == stage::lingering)
            self->await_session();
    });
}

void child::process::await_pipes() {
    if (is_complete()) {
        finish_if_complete();
        return;
    }
    wait_timer_.expires_after(spec_.pipe_grace);
    wait_timer_.async_wait([self = self_.lock()](const asio::error_code& error) {
        if (!error && self->stage_ == stage::exited) {
            self->leave(self->out_);
            self->leave(self->err_);
            self->finish_if_complete();
        }
    });
}

/// Takes what the child itself has written: that must not be lost because we read slowly. If
/// somebody else still holds the pipe, the rest is none of ours.
void child::process::leave(output_pipe& pipe) {
    if (!pipe.is_open())
        return;
    const bool has_more = pipe.drain(sink_of(pipe));
    if (has_more && pipe.is_open()) { // the sink may have abandoned us
        result_.output_abandoned = true;
        if (spec_.family)
            return spec_.family->take_output(pipe.release());
    }
    pipe.close();
}

void child::process::finish_if_complete() {
    if (!is_complete())
        return;
    if (spec_.ends_session && stopping_ == stopping::no && !members_of(pid_).empty())
        return end_session();
    collect();
    tell();
}

/// The child stays uncollected meanwhile, so that terminate() can cut the wait short.
void child::process::end_session() {
    if (!has_succeeded(pid_) || clock::now() >= started_at_ + result_.wall_time + spec_.kill_after)
        return terminate();
    wait_timer_.expires_after(poll_interval_.next());
    wait_timer_.async_wait([self = self_.lock()](const asio::error_code& error) {
        if (!error)
            self->finish_if_complete();
    });
}

/// The process has ended or was sent KILL, so this does not block for long.
void child::process::collect() {
    if (!is_uncollected())
        return;
    int status = 0;
    while (::waitpid(pid_, &status, 0) < 0) {
        if (errno != EINTR) {
            result_.error = errno;
            break;
        }
    }
    collected_ = true;
    asio::error_code ignored;
    pidfd_.close(ignored);
    if (result_.error != 0) {
        result_.how = ending::could_not_start;
        result_.failed_call = "waitpid";
        return;
    }
    result_.exit_code = WIFEXITED(status) ? WEXITSTATUS(status) : 0;
    result_.signal = WIFSIGNALED(status) ? WTERMSIG(status) : 0;
    result_.how = stopping_ == stopping::timed_out ? ending::timed_out
                  : result_.signal != 0            ? ending::signaled
                                                   : ending::exited;
    // Its writer is gone, so this does not block.
    int exec_error = 0;
    if (::read(exec_error_.get(), &exec_error, sizeof exec_error) == sizeof exec_error)
        explain_exec_failure(exec_error);
}

void child::process::explain_exec_failure(int error) {
    result_.how = ending::could_not_execute;
    result_.error = error;
    result_.failed_call = "exec";
    const auto paths = paths_of(spec_.argv, spec_.environment);
    const auto found = std::find_if(paths.begin(), paths.end(), is_executable);
    const std::string interpreter = found != paths.end() ? interpreter_of(*found) : std::string();
    if (!interpreter.empty() && !is_executable(interpreter))
        result_.interpreter = interpreter;
}

void child::process::tell_of(child_notice what) {
    const bool is_over = stage_ == stage::finished || stage_ == stage::abandoned;
    if (spec_.notice && !is_over && told_.insert(what).second)
        spec_.notice(what);
}

void child::process::tell() {
    if (stage_ == stage::abandoned)
        return;
    stage_ = stage::finished;
    wait_timer_.cancel();
    stop_timer_.cancel();
    result_.stderr_tail = err_.take_tail();
    result_.stderr_last_line = error_line(result_.stderr_tail);
    std::exchange(done_, nullptr)(result_);
}

void child::process::terminate() {
    if (!is_uncollected() || stopping_ != stopping::no)
        return;
    stopping_ = stopping::asked;
    if (spec_.ends_session && stage_ == stage::exited && !members_of(pid_).empty())
        tell_of(child_notice::outlived);
    end_by(SIGTERM);
    send(SIGCONT); // a stopped process would not see the TERM
    stop_timer_.expires_after(spec_.kill_after);
    stop_timer_.async_wait([self = self_.lock()](const asio::error_code& error) {
        if (!error && self->stage_ != stage::finished) {
            self->end_by(SIGKILL);
            self->killed_at_ = clock::now();
        }
    });
    if (stage_ == stage::exited) {
        collect();
        stage_ = stage::lingering;
        await_session();
    }
}

void child::process::abandon() {
    if (stage_ == stage::abandoned || stage_ == stage::finished)
        return;
    const bool has_exited = stage_ != stage::running;

    stop_timer_.cancel();
    wait_timer_.cancel();
    out_.close();
    err_.close();
    send(SIGKILL);
    stage_ = stage::abandoned;
    if (has_exited)
        collect();
}

} // namespace taskwire::tools
