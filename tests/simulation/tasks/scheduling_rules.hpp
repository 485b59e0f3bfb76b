#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include <scheduler/scheduler.hpp>

#include <simulation/tasks/broker.hpp>

namespace taskwire::simulation::tasks {

/// Checks one worker against the rules for taking tasks in tools/docs/scheduling.md. Like
/// `conduct`, it sees only the scheduler's inputs and actions.
class scheduling_rules {
  public:
    using number = tools::scheduling::delivery_number;
    struct setting {
        bool is_calm = false;  ///< no crash, stop or lost connection happens
        bool is_quick = false; ///< calm, and the worker learns at once what happens in the broker
    };

    scheduling_rules(surroundings& all, const task_book& book, const broker& host,
                     const tools::scheduling::scheduler_options& options, setting how);

    // inputs
    void on_delivery(number which, const tools::scheduling::origin& from, const message& what);
    void on_postponed(number which) { hand_.at(which).is_postponed = true; }
    void on_run_ended(std::size_t slot, bool is_done);
    void on_claims_lost(const std::optional<tools::scheduling::origin>& from);
    void on_queue_open(std::size_t queue, bool is_open);
    void on_paused(std::size_t queue, bool is_paused);
    void on_breaker(std::size_t queue, bool has_failures, bool is_open);

    // actions
    void see(const tools::scheduling::action::subscribe& what);
    void see(const tools::scheduling::action::cancel& what);
    void see(const tools::scheduling::action::fetch& what) const;
    void see(const tools::scheduling::action::drain& what);
    void see(const tools::scheduling::action::run& what);
    void see(const tools::scheduling::action::terminate& what);
    void see(const tools::scheduling::action::publish& what);
    void see(const tools::scheduling::action::settle& what);
    void see(const tools::scheduling::action::lease& what) { hand_.at(what.task).is_leased = true; }
    void see(const tools::scheduling::action::forget& what);
    void see(const auto&) const {}

    /// The scheduler has no more actions.
    void on_quiet() const;
    std::size_t consumer_count() const { return consumers_.size(); }

  private:
    struct held_task {
        tools::scheduling::origin from;
        time_point came_at;
        bool is_delayed = false;
        bool is_postponed = false; ///< only its acknowledgement is left
        bool is_unsettled = true;
        bool is_leased = false;
        bool is_running = false;
        bool has_started = false;
        std::optional<std::size_t> slot = {};
    };
    struct queue_state {
        bool is_open = true;
        time_point opened_at = {};
        bool has_failures = false;
        bool is_breaker_open = false;
        bool is_paused = false;
    };

    void check_room() const;
    void check_idle_slots() const;
    void check_strict_order(std::size_t queue) const;
    /// Those that run a task or are reserved for one that the worker has taken.
    std::size_t used_slot_count(bool with_all_delayed) const;
    /// With several queues, such a queue has a consumer whatever the worker's room is.
    bool needs_consumer(std::size_t queue) const;
    bool has_consumer(std::size_t queue) const;
    bool can_serve(std::size_t queue) const;
    bool may_go_back(const held_task& task) const;
    bool is_polled_at_real_intervals() const;
    bool is_calm() const { return how_.is_calm && !host_.has_closed_connection(); }

    const timeline& time_;
    rule_coverage& coverage_;
    const task_book& book_;
    const broker& host_;
    const tools::scheduling::scheduler_options& options_;
    setting how_;
    std::map<number, held_task> hand_;
    std::map<std::size_t, tools::scheduling::action::subscribe> consumers_;
    std::vector<queue_state> queues_;
    time_point active_at_; ///< when a slot was last taken or freed
    time_point started_at_ = {};
    /// Tasks that cannot share a run, or that a breaker has held up, compete for the slots.
    bool is_crowded_ = false;
    bool may_have_suspects_ = false;
    bool is_draining_ = false;
};

/// Checks that workers that take one task each, taken together, follow the weights exactly.
void check_first_turns(tools::scheduling::scheduler_options options, rule_coverage& coverage);

} // namespace taskwire::simulation::tasks
