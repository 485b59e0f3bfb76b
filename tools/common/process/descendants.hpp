#pragma once

#include <common/process/guard.hpp>
#include <common/process/job_control.hpp>
#include <common/process/unheard_output.hpp>

#include <asio/any_io_executor.hpp>
#include <asio/signal_set.hpp>

#include <sys/types.h>

#include <functional>
#include <map>
#include <string>
#include <utility>

namespace taskwire::tools {

/// The processes below this one. Those whose own parent has ended become our children; we collect
/// them, as PID 1 of a container must. Commands, and the files that they were given, do not outlast
/// us, even if we are killed. Ctrl-Z suspends the commands with us.
/// *Thread safety*: none; everything on the executor. Construct it before there are more threads.
/// *Errors*: the constructor throws std::system_error.
class descendants {
  public:
    explicit descendants(const asio::any_io_executor& executor);

    /// Lets the event loop end.
    void stop();

    /// A command has begun: its owner will collect it. `on_stopped` is called when a signal has
    /// stopped it.
    void add(pid_t command, std::function<void()> on_stopped);
    void remove(pid_t command);

    /// Takes the pipe of a command that has ended, because a process of it may still write.
    void take_output(unique_fd pipe) { unheard_.add(std::move(pipe)); }

    /// False only if it is certain that no process has outlived its parent.
    bool may_have_orphans() const;

    /// With what the path of a command's file must begin.
    const std::string& file_prefix() const { return file_prefix_; }

  private:
    void await_change();
    void notice_stopped();
    void signal_commands(int signal) const;
    void collect_orphans() const;

    std::string file_prefix_;
    guard guard_;
    std::map<pid_t, std::function<void()>> commands_;
    unheard_output unheard_;
    asio::signal_set changes_;
    job_control job_control_;
    bool is_stopped_ = false;
};

} // namespace taskwire::tools
