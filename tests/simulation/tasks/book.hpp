#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include <commands/worker/scheduler/retry_policy.hpp>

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
    std::uint32_t size() const { return static_cast<std::uint32_t>(entries_.size()); }

    // the broker's copies of the task
    void on_copied(std::uint32_t task, std::string_view queue);
    void on_removed(std::uint32_t task);
    void on_leased(std::uint32_t task, const std::string& queue) { leases_.emplace(queue, task); }
    /// The tasks of all leases that were declared, by the name of the lease's queue.
    const std::map<std::string, std::uint32_t>& leases() const { return leases_; }
    /// With its queue.
    void on_deleted(std::uint32_t task);
    /// Somebody deletes its lease: until the next copy, only its worker may have the task.
    void on_theft(std::uint32_t task);
    /// A delivery has ended without a result.
    void on_run_lost(std::uint32_t task);
    std::uint64_t lost_runs(std::uint32_t task) const { return of(task).lost_runs; }
    /// A fault has hit this task, so it may run again or leave a copy behind. A stop is no fault.
    void on_fault(std::uint32_t task);
    /// Another task has killed the worker in which it waited. The broker counts that like a run.
    void on_foreign_crash(std::uint32_t task) { of(task).has_foreign_crash = true; }
    bool has_met_fault(std::uint32_t task) const { return of(task).has_met_fault; }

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

    /// A worker has told the operator that it cancels the task.
    void on_cancel_accepted(std::uint32_t task);
    /// That worker hands the task back instead, so it counts as any other task again.
    void on_cancel_abandoned(std::uint32_t task) { of(task).is_cancelled = false; }

    // its results, when the broker has them
    void on_chained(std::uint32_t task, std::size_t position) { of(task).chained.insert(position); }
    void on_replied(std::uint32_t task, bool has_succeeded);

    /// At the end. `are_crashes_exact`: a worker has one task at a time, and dies only of that
    /// task, so a deadly task has all of its runs and no other task is affected.
    void judge(bool are_crashes_exact, const tools::scheduling::retry_policy& rules) const;

  private:
    struct entry {
        task_plan plan;
        std::uint32_t copies = 0;
        std::uint64_t lost_runs = 0;
        std::uint64_t begun = 0;            ///< runs, also of the same attempt
        std::vector<time_point> next_from;  ///< by attempt that has failed
        std::set<std::size_t> chained = {}; ///< positions
        std::uint64_t reply_count = 0;
        bool has_met_fault = false;
        bool has_foreign_crash = false;
        bool is_robbed = false;
        bool is_deleted = false;
        bool is_cancelled = false;
        bool is_over = false;
        bool has_failed = false; ///< for good
    };

    void judge_results(const entry& known) const;
    void tell(std::uint32_t task, const std::string& what) const;
    entry& of(std::uint32_t task) { return entries_[task]; }
    const entry& of(std::uint32_t task) const { return entries_[task]; }

    surroundings& all_;
    std::vector<entry> entries_;
    std::map<std::string, std::uint32_t> leases_;
};

} // namespace taskwire::simulation::tasks
