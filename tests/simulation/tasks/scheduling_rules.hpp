#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <vector>

#include <commands/worker/scheduler/scheduler.hpp>

#include <simulation/tasks/broker.hpp>
#include <simulation/tasks/line.hpp>
#include <simulation/tasks/shared_limits.hpp>

namespace taskwire::simulation::tasks {

/// Checks one worker against the rules for taking tasks in tools/docs/scheduling.md. Like
/// `conduct`, it sees only the scheduler's inputs and actions. An exemption belongs to a task or a
/// queue, and ends with its cause.
class scheduling_rules {
  public:
    using number = tools::scheduling::delivery_number;

    /// `input`: the connection over which the worker takes tasks. `permit_line`: the one for
    /// its permits; null without a shared limit.
    scheduling_rules(surroundings& all, const task_book& book, const broker& host,
                     const line& input, shared_limits& limits, const line* permit_line,
                     const tools::scheduling::scheduler_options& options);

    // inputs
    void on_delivery(number which, const tools::scheduling::origin& from, const message& what,
                     bool is_probed);
    void on_poll_answered(std::size_t queue, std::uint32_t ready);
    void on_fetch_answered(const tools::scheduling::action::fetch& request);
    void on_postponed(number which) { hand_.at(which).leave(); }
    void on_result_refused(number which);
    void on_receipt(number which, bool is_answered);
    void on_run_ended(std::size_t slot, tools::scheduling::run_status status);
    void on_claims_lost(const std::optional<tools::scheduling::origin>& from);
    void on_queue_open(std::size_t queue, bool is_open);
    void on_queue_deleted(std::size_t queue);
    void on_paused(std::size_t queue, bool is_paused);
    /// `failure_count`: as the breaker counts; 0 if it is off.
    void on_breaker(std::size_t queue, std::uint64_t failure_count);

    // actions
    void see(const tools::scheduling::action::subscribe& what);
    void see(const tools::scheduling::action::cancel& what);
    void see(const tools::scheduling::action::poll& what);
    void see(const tools::scheduling::action::fetch& what);
    void see(const tools::scheduling::action::drain& what);
    void see(const tools::scheduling::action::run& what);
    void see(const tools::scheduling::action::terminate& what);
    void see(const tools::scheduling::action::publish& what);
    void see(const tools::scheduling::action::settle& what);
    void see(const tools::scheduling::action::lease& what) { hand_.at(what.task).is_leased = true; }
    void see(const tools::scheduling::action::forget& what);
    void see(const tools::scheduling::task_event& event);
    void see(const auto&) const {}

    /// Call it when the scheduler has no more actions.
    void check_credit();
    /// Nor is any of its timers due.
    void on_quiet();
    std::size_t consumer_count() const;
    /// A lease acknowledges its task, so such a consumer receives the next one without a free slot.
    bool has_pinned_consumer_beside_lease() const;
    /// True if a free slot is not enough to choose the next task.
    bool must_poll() const {
        return options_.always_polls || options_.has_several_queues() || permit_line_ != nullptr;
    }

  private:
    /// How long a slot stays reserved for a fetch that is not answered.
    static constexpr std::chrono::seconds fetch_timeout{1};
    /// How early a task may be taken, and how long a count is trusted, with a margin.
    static constexpr std::chrono::milliseconds lead_max{200};

    struct held_task {
        std::uint32_t task = 0;
        tools::scheduling::origin from;
        time_point came_at;
        time_point asked_at; ///< by its fetch, or by the credit of its consumer
        bool is_delayed = false;
        bool is_probed = false;
        bool is_redelivered = false;
        /// It may have one crash left, and then runs alone; or none, and then fails without a run.
        bool is_suspect = false;
        /// It needs a slot that the worker could not reserve for it, and may take another task's.
        bool is_unplanned = false;
        /// Since the last check it has dropped out of a batch, after the worker had given credit.
        bool has_left_batch = false;
        bool is_from_search = false; ///< see pending_fetch
        bool is_recognized = false;  ///< as a task that runs here or is done
        bool is_leaving = false;     ///< only its copy or its acknowledgement is left
        bool is_refused = false;     ///< by the runner, so it goes back
        bool is_unsettled = true;
        /// Its queue was deleted. If that comes back, it gets its whole share of the prefetch
        /// again.
        bool has_outlived_share = false;
        bool is_leased = false;
        bool is_running = false;
        bool has_results = false;
        bool is_over = false; ///< its acknowledgement may still wait for a cancel
        std::optional<std::size_t> slot = {};
        time_point started_at = never;
        /// From then on its results count as held up, until the task is over.
        time_point held_up_at = never;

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
        time_point credited_at = {};
        /// Credit that a lost channel has given back, whatever the worker's room was.
        std::size_t regained_credit = 0;
    };
    struct pending_fetch {
        time_point sent_at = {};
        std::size_t credit = 0; ///< tasks that it can still bring
        /// It may be meant for the redelivery of a task that has had its slot.
        bool is_search = false;
    };
    struct queue_state {
        bool is_open = true;
        bool is_paused = false;
        std::uint64_t failure_count = 0;
        time_point changed_at = {};   ///< one of those three
        time_point polled_at = never; ///< while the answer is outstanding
        bool is_slow = false;  ///< its last answer was, so the worker does not wait for the next
        bool is_empty = false; ///< at its last poll
        bool has_started_task = false;
        std::size_t search_misses_left = 0;
        pending_fetch fetch = {};
        pending_fetch probe = {};
        time_point probe_ends_at = {};
    };
    using task_filter = std::function<bool(const held_task&)>;

    void check_promises() const;
    void check_room(const held_task& added) const;
    void check_idle_slots() const;
    void check_ready_task(std::size_t queue, time_point ready_at) const;
    void check_idle_slot(std::size_t queue, time_point ready_at) const;
    void check_strict_order(std::size_t queue) const;
    void check_held_up_results() const;
    void check_start(const held_task& task) const;

    bool holds(const task_filter& is_wanted) const;
    /// The slots that tasks for which `counts` holds are in, or will need.
    std::size_t used_slot_count(const task_filter& counts) const;
    /// The slots that the queue's credit and its waiting tasks will need.
    std::size_t promised_slot_count(std::size_t queue) const;
    bool occupies_room(const held_task& task) const;
    bool is_suspect(std::uint64_t crash_count) const;
    bool has_unreserved_slot() const;
    bool has_suspect() const;
    bool may_go_back(const held_task& task) const;
    /// Such a queue has a consumer whatever the worker's room is.
    bool is_pinned(std::size_t queue) const;
    bool came_unasked(const held_task& task) const;
    bool has_consumer(std::size_t queue) const;
    bool is_breaker_open(std::size_t queue) const;
    /// False if a pause or the breaker may keep a further task of that queue from starting.
    bool is_served(std::size_t queue) const;
    /// Since when the worker can and may take a task of that queue; in the future if it cannot.
    time_point served_since(std::size_t queue) const;
    /// The same, but not before the worker's last change, or before its rate allows a start.
    time_point may_start_since(std::size_t queue) const;
    /// Since when the worker could have had a permit; in the future if it cannot.
    time_point permitted_since() const;

    const timeline& time_;
    rule_coverage& coverage_;
    duration network_time_; ///< what the latency may add to a time limit
    const task_book& book_;
    const broker& host_;
    const line& input_;
    shared_limits& limits_;
    const line* permit_line_;
    const tools::scheduling::scheduler_options& options_;
    std::map<number, held_task> hand_;
    std::set<number> awaited_probe_receipts_; ///< these do not come over `input_`
    std::map<std::size_t, consumer_state> consumers_;
    std::vector<queue_state> queues_;
    time_point active_at_;            ///< when a slot was last taken or freed
    std::uint64_t started_count_ = 0; ///< for --max-tasks
    time_point started_at_ = {};
    time_point unplanned_start_at_ = {};
    time_point rate_used_until_ = {};
    bool has_new_credit_ = false; ///< since the last check
    /// The last task to start was a suspect, so the worker takes one task at a time.
    bool expects_suspects_ = false;
    bool is_draining_ = false;
};

/// Checks that workers that take one task each, taken together, follow the weights exactly.
void check_first_turns(tools::scheduling::scheduler_options options, rule_coverage& coverage);

} // namespace taskwire::simulation::tasks
