#pragma once

#include <scheduler/exit_statuses.hpp>
#include <scheduler/task_event.hpp>

#include <optional>

namespace taskwire::tools::scheduling {

class desk;

/// The exit status of a worker, from what has happened to it and to its tasks. A signal that must
/// be reported wins, then the first fault, then an end that was not reached, then failed tasks.
/// *Thread safety*: none.
class end_status {
  public:
    /// `has_goal`: the run has an end that somebody waits for.
    explicit end_status(bool has_goal) : has_goal_(has_goal) {}

    void on_event(const task_event& what, const desk& at);
    /// Returns true if it is the first.
    bool on_fault(int status);
    /// `status` reports that signal, as it must for INT and for the second one.
    void on_signal(int status, bool is_interrupt);
    /// The one that was asked for, such as an empty queue.
    void on_end_reached() { is_end_reached_ = true; }
    /// Tasks that waited in rungs are gone.
    void on_vanished() { has_failed_ = true; }

    bool has_fault() const { return fault_.has_value(); }
    int value(const desk& at) const;

  private:
    std::optional<int> by_signal_;
    std::optional<int> fault_;
    bool has_goal_;
    bool is_signalled_ = false;
    bool is_end_reached_ = false;
    bool has_failed_ = false;
};

} // namespace taskwire::tools::scheduling
