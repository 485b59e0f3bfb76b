#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include <commands/worker/scheduler/scheduler.hpp>

#include <simulation/tasks/broker.hpp>
#include <simulation/tasks/end_conduct.hpp>

namespace taskwire::simulation::tasks {

/// The judge of one worker. It sees what goes into the scheduler and what comes out, and nothing of
/// its state; the task_book judges what all workers do together.
class conduct {
  public:
    using number = tools::scheduling::delivery_number;

    conduct(surroundings& all, const task_book& book,
            const tools::scheduling::scheduler_options& options, const end_conduct& end)
        : time_(all.time),
          coverage_(all.coverage),
          book_(book),
          options_(options),
          end_(end),
          queues_(options.queue_count()) {}

    // inputs
    /// `is_probed`: it came over the control connection, whose loss the scheduler does not hear of.
    void on_delivery(number which, const tools::scheduling::origin& from, const message& what,
                     bool is_probed);
    void on_run_ended(std::size_t slot, const tools::scheduling::run_result& how);
    void on_copied(number task, bool is_kept);
    void on_missing_retry_queue(number task) { hand_.at(task).lacks_retry_queue = true; }
    void on_deleted(std::size_t queue);
    /// Of one channel, for an acknowledgement that was late; else of the connection.
    void on_loss(const std::optional<tools::scheduling::origin>& channel);
    void on_paused(std::size_t queue, bool is_paused) {
        if (std::exchange(queues_[queue].is_paused, is_paused))
            queues_[queue].resumed_at = time_.now();
    }
    /// `is_accepted`: the worker tells the operator that it cancels the task.
    void on_cancel_request(number task, bool is_accepted);
    void on_stop() { is_stopped_ = true; }

    // actions
    void see(const tools::scheduling::action::run& what);
    void see(const tools::scheduling::action::terminate& what);
    void see(const tools::scheduling::action::settle& what);
    void see(const tools::scheduling::action::forget& what) { hand_.erase(what.delivery); }
    void see(const tools::scheduling::action::publish& what);
    void see(const tools::scheduling::action::cancel& /*what*/) { cancelled_at_ = time_.now(); }
    void see(const tools::scheduling::action::drain&) { is_draining_ = true; }
    void see(const tools::scheduling::task_event& event);
    void see(const auto&) const {}

    /// It has no more actions. `takes_tasks`: it has a consumer, or polls.
    void on_quiet(bool takes_tasks) const;
    /// Nothing more will happen to it.
    void on_rest(bool takes_tasks) const;
    void on_exit() const;

    bool is_draining() const { return is_draining_; }
    bool is_cancelled(number task) const { return hand_.at(task).is_cancelled; }
    bool has_left_work() const { return has_left_work_; }
    bool is_breaker_open(std::size_t queue) const {
        return options_.breaker_threshold > 0 &&
               queues_[queue].failure_count >= options_.breaker_threshold;
    }
    bool is_any_breaker_open() const;

  private:
    struct delivered {
        message what;
        tools::scheduling::origin from;
        /// False if the scheduler may miss its loss, or may take another copy for its redelivery.
        bool is_recognizable = true;
        bool is_done = false;    ///< here, so it must not run
        bool is_running = false; ///< here, by an earlier delivery
        bool has_timed_out = false;
        time_point lost_at = never;
        bool has_stumbled = false; ///< alone: it has had its turn
        bool is_in_batch = false;
        std::optional<std::size_t> slot = {}; ///< while its command runs
        bool is_open = true;                  ///< it can be settled
        bool is_counted = false;              ///< for --max-tasks
        bool is_deleted = false;              ///< its queue
        bool must_end = false;
        bool is_terminated = false;
        bool is_cancelled = false; ///< by an operator
        bool has_published = false;
        bool has_copy = false;
        bool lacks_retry_queue = false;
    };
    struct done_task {
        std::uint64_t copy = 0;
        time_point at = {};
    };
    struct queue_state {
        std::uint64_t failure_count = 0; ///< that the breaker counts, since the last success
        time_point failed_at = {};       ///< the last of them
        bool is_paused = false;
        time_point resumed_at = {};
    };

    void see_begin(number task_number, const tools::scheduling::action::run& what);
    void judge_cancelled(const delivered& known, const tools::scheduling::outgoing& sent) const;
    void judge_rate(std::size_t count);
    void expect_recognition(delivered& added, bool is_probed);
    bool may_terminate(const delivered& running) const;

    const timeline& time_;
    rule_coverage& coverage_;
    const task_book& book_;
    const tools::scheduling::scheduler_options& options_;
    const end_conduct& end_;
    std::vector<time_point> begins_;
    time_point cancelled_at_; ///< a consumer, last
    time_point used_at_;      ///< a slot was taken last
    std::map<number, delivered> hand_;
    std::map<std::uint32_t, done_task> done_; ///< here
    std::vector<queue_state> queues_;
    std::uint64_t task_count_ = 0;
    bool is_stopped_ = false;
    bool is_end_asked_ = false; ///< by a command
    bool is_draining_ = false;
    bool has_left_work_ = false;
};

} // namespace taskwire::simulation::tasks
