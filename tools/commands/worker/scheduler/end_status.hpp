#pragma once

#include <commands/worker/scheduler/exit_statuses.hpp>
#include <commands/worker/scheduler/task_event.hpp>

#include <optional>

namespace taskwire::tools::scheduling {

class scheduler;

/// The exit status of a worker. In order of precedence, it reports: SIGINT or a second signal, the
/// first error, an exit condition that was requested but not reached, and failed tasks.
/// *Thread safety*: none.
class end_status {
  public:
    /// `has_goal`: the worker is meant to exit by itself. `reports_retry`: a task that waits for a
    /// retry means that the end was not reached.
    end_status(bool has_goal, bool reports_retry)
        : has_goal_(has_goal), reports_retry_(reports_retry) {}

    void on_event(const task_event& event, const scheduler& tasks);
    /// Returns true if it is the first error.
    bool on_error(int status);
    /// `status` is the exit status that reports the signal. It is used only for SIGINT, or if this
    /// is not the first signal.
    void on_signal(int status, bool is_interrupt);
    /// Call this when the requested exit condition is met, such as an empty queue.
    void on_end_reached() { is_end_reached_ = true; }
    /// Tasks have disappeared from retry queues.
    void on_vanished() { has_failed_ = true; }

    bool has_error() const { return error_.has_value(); }
    int value(const scheduler& tasks) const;

  private:
    std::optional<int> by_signal_;
    std::optional<int> error_;
    bool has_goal_;
    bool reports_retry_;
    bool has_retried_ = false;
    bool is_signalled_ = false;
    bool is_end_reached_ = false;
    bool has_failed_ = false;
};

} // namespace taskwire::tools::scheduling
