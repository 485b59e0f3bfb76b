#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>

#include <commands/worker/scheduler/lifecycle.hpp>

#include <simulation/tasks/timeline.hpp>

namespace taskwire::simulation::tasks {

/// The judge of one worker's end. It sees what goes into the lifecycle and what comes out, and
/// nothing of its state. *Source*: taskwire worker --help, "When to end" and the exit statuses.
class end_conduct {
  public:
    end_conduct(const timeline& time, const tools::scheduling::lifecycle_options& options,
                const tools::scheduling::scheduler_options& rules)
        : time_(time),
          options_(options),
          rules_(rules),
          began_at_(time.now()),
          busy_at_(time.now()) {}

    // what happens
    /// A task begins or ends.
    void on_task();
    void on_answer(bool is_empty);
    void on_taken_back() { empty_answers_ = 0; }
    void on_signal(int number);
    void on_fault(int status);
    void on_stalled_reader() { is_reader_stalled_ = true; }
    /// Of stdout or of the connection, for good.
    void on_final_loss() { has_final_loss_ = true; }
    /// A task has failed for good.
    void on_failed() { has_failed_ = true; }
    /// A task goes back. `is_final`: this worker will not take it again.
    void on_unfinished(bool is_final) { may_have_left_work_ |= is_final || has_count(); }

    // what the lifecycle says
    void see(const tools::scheduling::lifecycle_event& what);
    /// It has no more to say. `idle_since`: nothing unless the worker surely waits for tasks.
    void on_quiet(std::optional<time_point> idle_since) const;
    /// Nothing more will happen to it.
    void on_rest() const;
    /// `has_left_work`: commands were terminated for its end. `is_paused`: by the breaker.
    void on_exit(int status, bool has_left_work, bool is_paused) const;

    /// True if it may terminate commands whose tasks nobody else has.
    bool may_give_up() const;
    /// True if it must have done so.
    bool must_give_up() const;

  private:
    bool awaits_end() const { return options_.ends_when_empty || options_.idle_time_max; }
    bool has_count() const { return rules_.task_count_max.has_value(); }
    bool is_drain_over() const;
    void on_drain() { drained_at_ = std::min(drained_at_, time_.now()); }

    const timeline& time_;
    const tools::scheduling::lifecycle_options& options_;
    const tools::scheduling::scheduler_options& rules_;
    time_point began_at_;
    time_point busy_at_; ///< last
    time_point drained_at_ = never;
    time_point stopped_at_ = never;
    int signal_count_ = 0;
    std::optional<int> by_signal_; ///< the status that tells of it
    std::optional<int> fault_;     ///< the first
    int empty_answers_ = 0;        ///< to questions since the last task, in a row
    bool is_asking_ = false;
    bool has_task_crossed_ = false; ///< with the question
    bool is_end_reached_ = false;
    bool is_reader_stalled_ = false;
    bool has_final_loss_ = false;
    bool has_failed_ = false;
    bool may_have_left_work_ = false;
};

} // namespace taskwire::simulation::tasks
