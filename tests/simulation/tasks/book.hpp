#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include <scheduler/retry_policy.hpp>

#include <simulation/tasks/timeline.hpp>

namespace taskwire::simulation::tasks {

/// What a seed decides about a task.
struct task_plan {
    duration work{};                 ///< of each attempt
    std::uint64_t failure_count = 0; ///< attempts that fail before one succeeds
    bool is_deadly = false;          ///< its command kills its worker
    int exit_status = 1;             ///< of its failures
    bool asks_for_end = false;       ///< by the exit status of its success
    bool has_id = true;
    std::size_t queue = 0;
    bool fits_batch = true;
    time_point published_at;
    std::chrono::milliseconds delay{0};
    std::size_t chained_count = 0; ///< tasks that its success prints for the next queue
    bool wants_reply = false;
    bool is_reply_refused = false; ///< by the broker, each time
};

/// What has become of each task. It judges the rules while they are kept or broken.
class task_book {
  public:
    task_book(surroundings& all, const std::vector<task_plan>& plans);

    const task_plan& plan(std::uint32_t task) const { return of(task).plan; }
    bool has_deadly() const;
    std::uint32_t size() const { return static_cast<std::uint32_t>(entries_.size()); }

    // the broker's copies of the task
    bool was_copied(std::uint32_t task) const { return of(task).published > 1; }
    void on_copied(std::uint32_t task, std::string_view queue);
    void on_removed(std::uint32_t task);
    /// With its queue.
    void on_deleted(std::uint32_t task);
    /// Somebody else deletes copies: from now on only those who work on the tasks may have them.
    void on_theft() { is_robbed_ = true; }
    /// A delivery has ended without a result.
    void on_run_lost(std::uint32_t task);
    /// The broker has waited for too long: it may deliver the task again before its worker knows.
    void on_overdue(std::uint32_t task) { of(task).was_overdue = true; }
    bool was_overdue(std::uint32_t task) const { return of(task).was_overdue; }

    // its runs
    void on_begun(std::uint32_t task, std::uint64_t attempt, std::uint64_t lost_runs);
    /// `pause_min`: until the next attempt.
    void on_failed(std::uint32_t task, std::uint64_t attempt, duration pause_min);
    /// The run counts for nothing: a stop of its worker has ended it, or its batch has failed.
    void on_stopped(std::uint32_t task) { --of(task).begun; }
    void on_done(std::uint32_t task);
    /// It has failed for good, and is kept nowhere.
    void on_dropped(std::uint32_t task);
    /// It is in the failed queue.
    void on_kept(std::uint32_t task, std::uint64_t attempt, std::uint64_t lost_runs);

    // its results, when the broker has them
    void on_chained(std::uint32_t task, std::size_t position) { of(task).chained.insert(position); }
    void on_replied(std::uint32_t task, bool has_succeeded);

    /// At the end. `in_peace`: there were no faults but stops. `are_alone`: each worker runs one
    /// task at a time, so that none dies with another.
    void judge(bool in_peace, bool are_alone, const tools::scheduling::retry_policy& rules) const;

  private:
    struct entry {
        task_plan plan;
        std::uint32_t copies = 0;
        std::uint32_t published = 0;
        std::uint64_t lost_runs = 0;
        std::uint64_t begun = 0;            ///< runs, also of the same attempt
        std::vector<time_point> next_from;  ///< by attempt that has failed
        std::set<std::size_t> chained = {}; ///< positions
        std::uint64_t reply_count = 0;
        bool was_overdue = false;
        bool is_deleted = false;
        bool is_over = false;
        bool has_failed = false; ///< for good
    };

    void judge_results(const entry& known) const;
    void tell(std::uint32_t task, const std::string& what) const;
    entry& of(std::uint32_t task) { return entries_[task]; }
    const entry& of(std::uint32_t task) const { return entries_[task]; }

    surroundings& all_;
    std::vector<entry> entries_;
    bool is_robbed_ = false;
};

} // namespace taskwire::simulation::tasks
