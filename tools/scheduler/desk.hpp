#pragma once

#include <scheduler/agenda.hpp>
#include <scheduler/breaker.hpp>
#include <scheduler/channel_board.hpp>
#include <scheduler/crash_evidence.hpp>
#include <scheduler/desk_options.hpp>
#include <scheduler/expected_tasks.hpp>
#include <scheduler/finished_tasks.hpp>
#include <scheduler/held_task.hpp>
#include <scheduler/lease_book.hpp>
#include <scheduler/overtaken_tasks.hpp>
#include <scheduler/recognition.hpp>
#include <scheduler/slots.hpp>

#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <vector>

namespace taskwire::tools::scheduling {

/// How far a worker has come with its end.
enum class drain_state {
    none,
    surplus, // tasks in flight are still worked on
    strict,
    given_up, // running tasks are terminated and handed back
};

enum class copy_result {
    kept, // a queue has it, and the broker has confirmed that
    not_kept,
    no_rung,   // it is missing and cannot be declared, or the copy is too large for it
    forbidden, // the user may not publish, or the task fits no frame: the worker must stop
};

/// The machine that decides what becomes of a worker's tasks. It has no I/O and no clock: its owner
/// tells it what has happened, then takes its orders until there is none, and calls on_deadline()
/// in time.
///
/// A task is settled on the channel that delivered it. A lost connection voids that claim, but the
/// task runs on; when any channel gets the task again, that claim takes the old one's place.
/// Meanwhile deliveries of other tasks wait until a slot is free. A task that has cost so many runs
/// that the next loss sends it to the failed queue runs alone: a crash counts for all tasks of the
/// worker. So does a task that tries whether the command still fails: see breaker. When to drain,
/// stop or give up is the decision of a shift.
///
/// *in* tells what has happened, *do* what the owner wants, *out* what is to be done, *ask* changes
/// nothing. *Thread safety*: none.
class desk {
  public:
    explicit desk(const desk_options& how);
    desk(const desk&) = delete;
    desk& operator=(const desk&) = delete;
    ~desk() = default;

    // in
    /// Returns the number by which orders name the delivery.
    delivery_number delivered(std::size_t channel, task_facts what, time_point now);
    /// The short way for a body of which nothing is to be said: returns its number, and it is
    /// written without an order. 0: it has to be delivered().
    delivery_number pass(std::size_t channel, time_point now);
    void ended(delivery_number task, run_result how, time_point now);
    /// These bodies have ended well.
    void written(std::span<const delivery_number> tasks, time_point now);
    void looked(std::size_t channel, bool is_empty, time_point now);
    void copied(delivery_number task, copy_result how, time_point now);
    /// `is_sent`: the acknowledgement is on its way. `may_be_settled`: false if the broker surely
    /// still has the task.
    void settled(delivery_number which, bool is_sent, bool may_be_settled, time_point now);
    /// `is_certain`: the broker has the acknowledgement.
    void proven(delivery_number which, bool is_certain, time_point now);
    void leased(std::uint64_t lease, const lease_answer& says, time_point now);
    /// `why`: the broker's words, unless it is done.
    void removed(const std::string& queue, removal how, const std::string& why, time_point now);

    void channel_is(std::size_t channel, channel_phase phase, time_point now);
    /// The broker has taken back what it had delivered there: an acknowledgement was too late.
    /// Returns the id of the task for which it was; "" if there was none.
    std::string channel_overdue(std::size_t channel, time_point now);
    /// `is_void`: its deliveries cannot be acknowledged, and will be delivered again.
    void channel_ended(std::size_t channel, bool is_void, time_point now);
    void queue_deleted(std::size_t queue, time_point now);
    void connection_lost(time_point now);
    /// `is_patient`: the broker waits for acknowledgements for as long as the worker wants.
    void connection_open(bool is_patient, time_point now);
    /// It will not come back.
    void connection_ended(time_point now);
    void on_deadline(time_point now);

    // do
    /// The worker was told to end: it drains, tasks that have not begun go back at once, and copies
    /// get only some seconds.
    void stop(time_point now);
    /// Takes no more tasks, except those in flight if `with_surplus`. Running tasks go on.
    void drain(bool with_surplus, time_point now);
    /// Terminates the running commands, and hands their tasks back.
    void give_up(time_point now);
    /// Lets the first channel rest, or take tasks again.
    void lend_channel(bool is_lent, time_point now);

    // out
    std::optional<any_order> poll() { return out_.poll(); }
    /// `never`: nothing is to come. Earlier calls of on_deadline() do no harm.
    time_point deadline() const { return out_.deadline(); }

    /// Forgets the tasks that failed here and will not come back; returns how many.
    std::size_t give_up_retries(time_point now) { return expected_.give_up(now); }

    // ask
    /// The tasks that failed here, are due again, and have not come back.
    std::size_t late_retry_count(time_point now) const { return expected_.count_late(now); }
    drain_state drained() const { return drain_; }
    std::size_t busy_count() const {
        return options_.slot_count - slots_.free_count() + passing_.size();
    }
    /// True if no task is here but those that go back.
    bool is_idle() const {
        return passing_.empty() && tasks_.size() == count(held_task::stage::returning);
    }
    /// True while the rate keeps it from taking tasks.
    bool is_throttled() const { return pace_.count_soon(now_) == 0; }
    /// True if a slot is free, and a channel is to bring a task of that queue.
    bool awaits_task(std::size_t queue) const {
        return busy_count() < options_.slot_count && channels_.awaits_task(queue);
    }
    /// When the oldest of the commands that run has begun; `never` if none runs.
    time_point oldest_begin() const;
    /// True if no command runs and no other task can start, because the tasks here wait for a copy
    /// to be confirmed or for another try at starting their command. That is normal for a moment.
    bool is_stuck() const;
    /// How many deliveries were taken as tasks: it changes with each.
    std::uint64_t activity() const { return started_ + delayed_; }
    bool is_count_reached() const { return started_ >= options_.task_count_max; }
    /// True if no task runs, none will come, and none is on its way back.
    bool is_at_end() const;
    /// True if nothing is left of any lease.
    bool has_removed_leases() const { return leases_.is_empty(); }
    /// True while it takes no tasks because all have failed.
    bool is_paused() const { return breaker_.is_open(); }
    /// How many tasks are back in their queue; nothing while one is on its way there.
    std::optional<std::uint64_t> returned_count() const;
    bool takes_tasks() const { return channels_.is_open(); }
    const desk_options& options() const { return options_; }
    std::vector<std::string> running_ids() const;

  private:
    using aim = lease_book::aim;

    /// An acknowledgement whose fate matters.
    struct pending_ack {
        enum class purpose { finished, leased, returned };
        purpose is = purpose::finished;
        finished_task task = {};
        std::uint64_t lease = 0;
        std::size_t channel = 0;
        std::uint64_t lost_runs = 0; // of a task that is overdue, with this run; else 0
    };

    // desk.cpp: from a delivery to its run
    held_task& hold(const claim& by, task_facts what);
    void receive(held_task& task);
    bool settle_known(held_task& task);
    std::vector<running_task> describe_runs(std::vector<held_task*>& runs);
    void start_waiting();
    held_task* next_to_begin();
    void run(held_task& task, std::vector<delivery_number> batch = {});
    void note_lost_runs(held_task& task);
    void delay(held_task& task);
    /// The end of each input.
    void update();
    void enter(held_task& task, held_task::stage next);
    void leave_stage(const held_task& task);
    std::size_t count(held_task::stage of) const { return counts_[static_cast<std::size_t>(of)]; }

    bool is_returning() const { return count(held_task::stage::returning) + unproven_returns_ > 0; }

    // desk_waiting.cpp
    void make_room();
    void give_back_waiting(const task_channel& from, const held_task* but);
    bool must_run_alone(std::uint64_t lost_runs) const;
    held_task* find_lone_task();
    bool is_alone() const;

    // desk_batches.cpp
    bool may_share_run(const held_task& task) const;
    time_point ripe_at(const held_task& task) const;
    std::vector<delivery_number> batch_behind(const held_task& first) const;
    void end_batch(const held_task& first, const run_result& how);
    void take_turns();

    // desk_ends.cpp: from the end of a run to its settlement
    void start_later(held_task& task);
    void await_stop(held_task& task);
    void end_with_worker(held_task& task);
    void ask_for_end(const held_task& task, const std::string& why);
    void abandon(held_task& task, task_fate as);
    void finish(held_task& task, task_end how);
    void heed(const task_end& how);
    void settle(const claim& by, order::settle::how how, std::optional<pending_ack> awaited = {});
    task_fate end_unclaimed(held_task& task, task_fate how);
    bool remember(const finished_task& task, bool may_be_settled = true);

    // desk_copies.cpp
    void fail(held_task& task);
    void fail_worn_out(held_task& task);
    void start_copy(held_task& task, order::copy what, time_point tried_until = never,
                    time_point awaited_until = never);
    void order_copy(const held_task& task);
    void on_copied(held_task& task);
    void on_not_copied(held_task& task);
    void end_copies();
    void give_back(held_task& task, std::optional<std::chrono::milliseconds> ran_for);
    void end_return(held_task& task, bool is_copied);

    // desk_losses.cpp: claims, channels and connections
    void void_claim(held_task& task);
    template <class Condition, class Function>
    void void_claims(Condition are, Function then);
    void void_claims_of(std::size_t channel);
    void on_claim_lost(held_task& task);
    void remember_unproven(task_channel& of);
    void drop(held_task& task);
    void begin_drain(bool with_surplus);
    void abandon_all(task_fate as);
    /// The tasks for which a condition is true: what is done with them may end others.
    template <class Condition>
    std::vector<delivery_number> find(Condition is_it) const {
        std::vector<delivery_number> result;
        for (const auto& [number, each] : tasks_)
            if (std::invoke(is_it, each))
                result.push_back(number);
        return result;
    }

    // desk_passing.cpp
    void hold_passing();

    // desk_leases.cpp
    void on_long_task(held_task& task, claim& by);
    void advance_lease(held_task& task);
    /// Null if the task has ended, or has given up the lease.
    held_task* task_of(std::uint64_t lease);
    void replace_delivery(held_task& task);
    void on_replaced(held_task& task, bool is_sent);
    void on_sole(held_task& task, bool is_certain);
    void end_lease(held_task& task, aim how, std::optional<finished_task> finished = {});

    // desk_time.cpp
    time_point due_of(const held_task& task) const;
    time_point overdue_soon(const held_task& task) const;
    void watch(const held_task& task) { out_.watch(due_of(task)); }
    /// If not, the desk will look again then.
    bool is_due(time_point when);
    void wake(held_task& task);

    template <class Order>
    void give(Order&& what) {
        out_.give(std::forward<Order>(what));
    }
    void tell(task_event&& what) { give(order::tell{std::move(what)}); }
    void tell(const finished_task& about, task_event&& what);
    void tell(const held_task& about, task_event&& what);

    desk_options options_;
    time_point now_ = {};
    agenda out_;
    slots slots_;
    pace pace_;
    breaker breaker_;
    channel_board channels_;
    lease_book leases_;

    std::map<delivery_number, held_task> tasks_;
    delivery_number last_number_ = 0;
    std::deque<claim> passing_;
    std::map<std::size_t, std::deque<delivery_number>> turns_;    // by slot; see take_turns
    std::array<std::size_t, held_task::stage_count> counts_ = {}; // by stage
    std::set<std::size_t> deleted_queues_;
    bool may_have_lone_task_ = false;

    std::map<delivery_number, pending_ack> acks_;
    std::size_t unproven_returns_ = 0;
    std::uint64_t returned_count_ = 0;

    finished_tasks finished_;
    overtaken_tasks overtaken_;
    expected_tasks expected_;
    crash_evidence evidence_;

    drain_state drain_ = drain_state::none;
    std::optional<time_point> stopped_at_;
    bool may_copy_ = true;
    bool is_broker_patient_ = false;
    std::uint64_t started_ = 0;
    std::uint64_t delayed_ = 0;
};

} // namespace taskwire::tools::scheduling
