#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <vector>

#include <scheduler/desk.hpp>

#include <simulation/tasks/broker.hpp>
#include <simulation/tasks/end_conduct.hpp>

namespace taskwire::simulation::tasks {

/// The judge of one worker. It sees what goes into the desk and what comes out, and nothing of the
/// desk's state; the task_book judges what all workers do together.
class conduct {
  public:
    using number = tools::scheduling::delivery_number;

    /// `host`: only if the worker learns at once what happens there.
    conduct(const timeline& time, const task_book& book, const tools::scheduling::desk_options& options,
            const end_conduct& end, const broker* host)
        : time_(time), book_(book), options_(options), end_(end), host_(host) {}

    // what the desk is told
    void on_delivery(number which, std::size_t channel, const message& what);
    /// It is written at once, without an order.
    void on_passed(number task);
    void on_ended(number task, const tools::scheduling::run_result& how);
    void on_copied(number task, bool is_kept);
    void on_missing_rung(number task) { hand_.at(task).lacks_rung = true; }
    void on_deleted(std::size_t queue);
    /// Of one channel, for an acknowledgement that was late; else of the connection.
    void on_loss(std::optional<std::size_t> channel);
    void on_stop() { is_stopped_ = true; }
    void on_suspended() { was_suspended_ = true; }

    // what it orders
    void see(const tools::scheduling::order::run& what);
    void see(const tools::scheduling::order::terminate& what);
    void see(const tools::scheduling::order::settle& what);
    void see(const tools::scheduling::order::forget& what) { hand_.erase(what.delivery); }
    void see(const tools::scheduling::order::copy& what);
    void see(const tools::scheduling::order::resume& what) const;
    void see(const tools::scheduling::order::cancel&) { is_cancelled_ = true; }
    void see(const tools::scheduling::order::tell& what);
    void see(const auto&) const {}

    /// It has no more orders. `consumer_count`: the channels that are to take tasks.
    void on_quiet(std::size_t consumer_count) const;
    /// Nothing more will happen to it.
    void on_rest(std::size_t consumer_count) const;
    void on_exit() const;

    bool is_cancelled() const { return is_cancelled_; }
    bool has_left_work() const { return has_left_work_; }
    bool is_breaker_open() const {
        return options_.failure_count_max > 0 && failure_count_ >= options_.failure_count_max;
    }

  private:
    struct delivered {
        message what;
        std::size_t channel = 0;
        time_point came_at = {};
        bool is_given_back = false;
        bool has_stumbled = false; ///< alone: it has had its turn
        bool is_in_batch = false;
        std::optional<std::size_t> slot = {}; ///< while its command runs
        bool is_open = true;                  ///< it can be settled
        bool is_counted = false;              ///< for --max-tasks
        bool must_end = false;
        bool is_terminated = false;
        bool has_copy = false;
        bool lacks_rung = false;
    };

    void see_begin(number task_number, const tools::scheduling::order::run& what);
    void judge_rate(std::size_t count);
    void judge_order(std::size_t queue) const;
    std::size_t running_count() const;
    bool may_be_overdue(std::uint32_t task) const;

    const timeline& time_;
    const task_book& book_;
    const tools::scheduling::desk_options& options_;
    const end_conduct& end_;
    const broker* host_;
    std::vector<time_point> begins_;
    time_point used_at_; ///< a slot was taken last
    std::map<number, delivered> hand_;
    std::map<std::uint32_t, time_point> done_; ///< here
    std::uint64_t task_count_ = 0;
    std::uint64_t failure_count_ = 0; ///< that the breaker counts, since the last success
    time_point failed_at_;            ///< the last of them
    std::set<std::size_t> deleted_;   ///< queues
    bool is_stopped_ = false;
    bool is_end_asked_ = false; ///< by a command
    bool is_cancelled_ = false;
    bool was_suspended_ = false;
    bool has_left_work_ = false;
};

} // namespace taskwire::simulation::tasks
