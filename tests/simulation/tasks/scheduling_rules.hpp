#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include <commands/worker/scheduler/scheduler.hpp>

#include <simulation/tasks/broker.hpp>
#include <simulation/tasks/line.hpp>
#include <simulation/tasks/shared_limits.hpp>

namespace taskwire::simulation::tasks {

/// Checks one worker against those rules of tools/docs/scheduling.md that can be judged from the
/// scheduler's inputs and actions alone. A rule that needs a model of the worker's room belongs in
/// the scheduler's unit tests.
class scheduling_rules {
  public:
    using number = tools::scheduling::delivery_number;

    /// `input` is the connection over which the worker takes tasks. `permit_line` is the connection
    /// for its permits, or null without a shared limit.
    scheduling_rules(surroundings& all, const task_book& book, const broker& host,
                     const line& input, shared_limits& limits, const line* permit_line,
                     const tools::scheduling::scheduler_options& options);

    // inputs
    void on_delivery(number delivery, const tools::scheduling::origin& from, const message& content,
                     bool is_probed, bool is_cancelled);
    void on_poll_answered(std::size_t queue, std::uint32_t ready);
    void on_fetch_answered(const tools::scheduling::action::fetch& request);
    void on_postponed(number delivery) { held_.at(delivery).leave(); }
    void on_run_ended(std::size_t slot, tools::scheduling::run_status status);
    void on_claims_lost(const std::optional<tools::scheduling::origin>& from);
    void on_queue_open(std::size_t queue, bool is_open);
    void on_queue_deleted(std::size_t queue);
    void on_paused(std::size_t queue, bool is_paused);
    void on_breaker(std::size_t queue, bool is_open) { queues_[queue].is_breaker_open = is_open; }

    // actions
    void see(const tools::scheduling::action::subscribe& request);
    void see(const tools::scheduling::action::cancel& request);
    void see(const tools::scheduling::action::fetch& request);
    void see(const tools::scheduling::action::drain& notice);
    void see(const tools::scheduling::action::run& request);
    void see(const tools::scheduling::action::terminate& request);
    void see(const tools::scheduling::action::publish& request);
    void see(const tools::scheduling::action::settle& request);
    void see(const tools::scheduling::action::lease& request);
    void see(const tools::scheduling::action::forget& request);
    void see(const tools::scheduling::task_event& event);
    void see(const auto&) const {}

    /// Call this when the scheduler has no more actions, and none of its timers is due.
    void on_quiet() const;
    std::size_t consumer_count() const;
    /// A lease acknowledges its task, so a pinned consumer then receives the next task although no
    /// slot is free.
    bool has_pinned_consumer_beside_lease() const;
    /// True if a free slot is not enough to choose the next task.
    bool must_poll() const {
        return options_.always_polls || options_.has_several_queues() || permit_line_ != nullptr;
    }

  private:
    struct held_task {
        std::uint32_t task = 0;
        tools::scheduling::origin from;
        time_point delivered_at;
        bool is_delayed = false;
        bool is_redelivered = false;
        /// The task may be one crash short of --max-crashes, so that it runs alone, or may have
        /// reached that limit, so that it fails without running.
        bool is_suspect = false;
        bool is_from_search = false; ///< see queue_state::is_searching
        bool is_recognized = false;  ///< as a task that runs in this worker, or is done
        bool is_leaving = false;     ///< only its copy or its acknowledgement is left
        bool is_refused = false;     ///< by the runner, so the task goes back to its queue
        bool is_unsettled = true;
        bool is_leased = false;
        bool is_running = false;
        bool has_started = false;
        bool has_results = false;
        std::optional<std::size_t> slot = {};

        bool is_waiting() const { return !slot && !is_leaving && !is_recognized; }
        void leave() {
            slot.reset();
            is_leaving = true;
        }
    };
    struct consumer_state {
        std::size_t queue = 0;
        std::size_t prefetch = 1;
        bool is_subscribed = false;
    };
    struct queue_state {
        bool is_open = true;
        bool is_paused = false;
        time_point changed_at = {}; ///< when it was last opened, closed, paused or resumed
        bool is_breaker_open = false;
        bool is_empty = false; ///< at its last poll
        bool has_started_task = false;
        /// The fetch in flight may be meant to bring back a task whose delivery was lost.
        bool is_searching = false;
        std::size_t search_misses_left = 0;
    };

    void check_starvation(std::size_t queue, time_point ready_at) const;
    /// Since when the worker could have had a permit; `never` if it cannot have one now.
    time_point permitted_since() const;
    bool is_suspect(std::uint64_t crash_count) const;
    bool has_suspect() const;
    bool may_go_back(const held_task& task) const;
    /// True if the queue has a consumer whatever the worker's room is.
    bool is_pinned(std::size_t queue) const;
    bool has_consumer(std::size_t queue) const;

    const timeline& time_;
    rule_coverage& coverage_;
    duration network_time_; ///< what the latency may add to a time limit
    const task_book& book_;
    const broker& host_;
    const line& input_;
    shared_limits& limits_;
    const line* permit_line_;
    const tools::scheduling::scheduler_options& options_;
    std::map<number, held_task> held_;
    std::map<std::size_t, consumer_state> consumers_;
    std::vector<queue_state> queues_;
    time_point last_held_at_; ///< when the worker last held a task
    bool is_draining_ = false;
};

/// Checks that workers that take one task each, taken together, follow the weights exactly.
void check_first_turns(tools::scheduling::scheduler_options options, rule_coverage& coverage);

} // namespace taskwire::simulation::tasks
