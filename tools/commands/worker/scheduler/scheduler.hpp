#pragma once

#include <commands/worker/scheduler/ack_queue.hpp>
#include <commands/worker/scheduler/action_queue.hpp>
#include <commands/worker/scheduler/breaker.hpp>
#include <commands/worker/scheduler/consumer_set.hpp>
#include <commands/worker/scheduler/leases.hpp>
#include <commands/worker/scheduler/outbox.hpp>
#include <commands/worker/scheduler/poller.hpp>
#include <commands/worker/scheduler/recognition.hpp>
#include <commands/worker/scheduler/redelivery_search.hpp>
#include <commands/worker/scheduler/shared_limiter.hpp>
#include <commands/worker/scheduler/slots.hpp>
#include <commands/worker/scheduler/split_batch_detector.hpp>
#include <commands/worker/scheduler/task.hpp>
#include <commands/worker/scheduler/task_history.hpp>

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
#include <variant>
#include <vector>

namespace taskwire::tools::scheduling {

enum class channel_loss {
    timed_out, // the broker has requeued the channel's tasks, and redelivers them at once
    broken,    // as if the connection was lost
};

/// How a broker applies its consumer timeout.
struct timeout_rules {
    bool is_extendable = false; // a consumer of a quorum queue can extend it without limit
    bool applies_to_classic = true;
};

/// Decides which tasks a worker takes, when they run, and how they end. The scheduler has no I/O
/// and no clock. Its driver reports what happens, executes next_action() until there is none, and
/// calls on_deadline() in time. The lifecycle decides when the scheduler drains, stops or aborts.
/// *Thread safety*: none.
class scheduler {
  public:
    explicit scheduler(const scheduler_options& options);
    scheduler(const scheduler&) = delete;
    scheduler& operator=(const scheduler&) = delete;
    ~scheduler() = default;

    // --- output
    std::optional<any_action> next_action() { return actions_.pop(); }
    /// `never` if no timer is set. An early call of on_deadline() does no harm.
    time_point deadline() const { return actions_.deadline(); }
    /// The driver must also execute the requests of these pools, and call on_deadline() after each
    /// answer.
    std::span<permit_pool> permit_pools() { return shared_.pools(); }

    // --- commands
    /// Takes tasks from `queue` from now on. Every queue is closed at first.
    void open_queue(std::size_t queue, const queue_traits& traits, time_point now);
    /// Takes no more tasks from the queue. Tasks that the worker already holds still run.
    void close_queue(std::size_t queue, time_point now);
    /// No task of a paused queue starts, and its waiting tasks are handed back. Unlike
    /// close_queue(), this keeps a consumer whose cancel would delete the queue.
    void set_paused(std::size_t queue, bool is_paused, time_point now);
    /// Starts no task of the queue until set_paused() is called, because the queue may have been
    /// paused.
    void await_pause_check(std::size_t queue, time_point now);
    /// While `is_lent` is true, all consumers except a pinned consumer are cancelled, so that the
    /// driver can use a freed channel.
    void lend_channel(bool is_lent, time_point now);
    /// How many channels the worker needs to take tasks from all queues.
    std::size_t channel_count() const;
    /// Frees the channel of one consumer for good. Returns false if no consumer can be spared.
    bool spare_one_consumer(bool may_cost_slot) { return consumers_.spare_one(may_cost_slot); }
    /// Requeues the tasks of the consumer that spare_one_consumer() has given up, unless one of
    /// those tasks is running. Call this when no channel is left to publish a copy: the consumer's
    /// channel closes only after its last task, which may be waiting for that copy. Tasks that have
    /// already run continue as after a lost channel, and are recognized when they are redelivered.
    void free_spared_channel(time_point now);
    /// From now on no task waits for its batch to fill.
    void flush_batches(time_point now);
    /// Takes no more tasks. Tasks that have not started are handed back, unless `runs_held_tasks`.
    void drain(bool runs_held_tasks, time_point now);
    /// Drains after a signal: no more tasks start, and the outbox soon gives up on a broker that
    /// does not confirm.
    void stop(time_point now);
    /// Terminates all runs, and hands their tasks back.
    void abort(time_point now);
    /// Moves the given tasks to the failed queue, if their cancel_stage allows it. A running task
    /// is terminated first, and the other tasks of its batch run again.
    void cancel_tasks(std::span<const delivery_number> numbers, time_point now);

    // --- results of actions
    /// Returns the number by which actions refer to the delivery.
    delivery_number on_delivery(const origin& source, task_facts facts, time_point now);
    void on_unsubscribed(std::size_t consumer, time_point now);
    /// `counts` is empty if the request has failed.
    void on_polled(std::size_t queue, const std::optional<queue_counts>& counts, time_point now);
    /// `ready` is the number of tasks left in the queue, if the broker has reported that number.
    void on_fetched(const action::fetch& request, std::optional<std::uint32_t> ready,
                    time_point now);
    /// The slot's handler has taken its task; see scheduler_options::awaits_run_starts.
    void on_run_started(std::size_t slot, time_point now);
    void on_runs_ended(std::span<const std::size_t> slots, const run_result& result,
                       time_point now);
    void on_published(std::uint64_t number, publish_result result, time_point now);
    /// `may_be_settled` is false if the broker certainly still has the task.
    void on_ack_sent(delivery_number delivery, bool is_sent, bool may_be_settled, time_point now);
    void on_ack_received(delivery_number delivery, bool is_certain, time_point now);
    void on_lease_answer(std::uint64_t lease, const lease_answer& answer, time_point now);
    /// `error` is the reason why the deletion has failed, or "" if the queue is gone.
    void on_lease_deleted(const std::string& queue, removal result, const std::string& error,
                          time_point now);

    // --- other inputs
    void on_deadline(time_point now);
    void on_connected(timeout_rules timeouts, time_point now);
    void on_disconnected(time_point now);
    /// The permits of --shared-jobs are presumed lost. With --on-lost kill, the running tasks are
    /// terminated and requeued.
    void on_permits_lost(time_point now);
    /// The connection will not come back.
    void on_connection_ended(time_point now);
    /// Returns the id of a task that was running on that channel; "" if there was none.
    std::string on_channel_lost(const origin& source, channel_loss cause, time_point now);
    /// Closes the queue. Tasks that have started may finish, because no other worker can receive
    /// them any more.
    void on_queue_deleted(std::size_t queue, time_point now);

    // --- state
    const scheduler_options& options() const { return options_; }
    bool is_draining() const { return drain_.is_on; }
    bool is_aborted() const { return drain_.is_aborted; }
    /// True if the worker holds no task, will receive none, and the broker has received all tasks
    /// that were handed back.
    bool is_finished() const;
    /// True if the worker holds no task, except those that are being handed back.
    bool is_idle() const { return tasks_.size() == returning_count_; }
    bool is_handing_back() const { return returning_count_ > 0 || acks_.awaits_return(); }
    /// True if the scheduler is leaving tasks in the broker for now, or has not polled yet. In that
    /// case the queues may have tasks even though the worker is idle.
    bool expects_tasks() const;
    /// True if a slot is free, and a consumer should be bringing a task of that queue.
    bool awaits_task(std::size_t queue) const;
    /// True if nothing runs and nothing else can start, because the held tasks are waiting for a
    /// confirm or for another try at starting. Being stuck for a moment is normal.
    bool is_stuck() const;
    bool is_paused(std::size_t queue) const { return queues_[queue].is_paused; }
    bool is_any_paused() const;
    bool is_breaker_open(std::size_t queue) const { return queues_[queue].failures.is_open(); }
    bool is_any_breaker_open() const;
    bool is_count_reached() const { return task_limit() == 0; }
    bool awaits_confirm(std::uint64_t number) const { return outbox_.awaits(number); }
    bool awaits_any_confirm() const { return outbox_.awaits_any(); }
    /// True if the broker may still deliver to `consumer`.
    bool has_credit(std::size_t consumer) const { return !consumers_.is_full(consumer); }
    /// True while acknowledgements are held back until the consumers have used up their credit.
    bool awaits_deliveries() const { return quiet_due_at_ != never && now_ < quiet_due_at_; }
    bool has_leases() const { return !leases_.is_empty(); }
    std::size_t busy_count() const { return slots_.busy_count(); }
    /// True if a task has a slot, or awaits the confirms of its results.
    bool has_tasks_in_progress() const { return busy_count() + unconfirmed_.count > 0; }
    /// Grows with every task that starts or is delayed.
    std::uint64_t activity() const { return started_count_ + delayed_count_; }
    /// When the oldest run has started; `never` if nothing runs.
    time_point oldest_start() const;
    std::vector<std::string> running_ids() const;
    const std::map<delivery_number, task>& held_tasks() const { return tasks_; }

  private:
    /// How long the outbox waits for a confirm after a stop. A service manager may kill the worker
    /// after ten seconds.
    static constexpr std::chrono::seconds stop_grace{3};
    /// If the copy of a handed-back task is not confirmed within this time, the task is requeued
    /// instead, because an exiting worker must not wait long.
    static constexpr std::chrono::seconds hand_back_time_max{5};

    struct queue_state {
        breaker failures;
        split_batch_detector splits;
        queue_access access = {};
        std::deque<delivery_number> waiting = {};
        std::size_t delayed_count = 0; // tasks in state::delayed or state::postponing
        bool is_paused = false;
        bool awaits_pause_check = false;
        redelivery_search search = {};
    };
    struct drain_state {
        bool is_on = false;
        bool returns_held_tasks = false;
        bool is_aborted = false;
        std::optional<time_point> stopped_at = {};
    };

    // scheduler.cpp: the step after every input
    void update();
    bool awaits_quiet();
    bool has_backlog() const;
    void send_settlements();
    void measure_room();
    std::uint64_t run_limit(std::size_t queue) const;
    void on_timer(task& held_task, timer_name name);
    void enter(task& held_task, task_state next);
    void leave_state(const task& held_task);
    void remove(task& held_task);
    void emit(const task_name& subject, task_event&& event);
    void emit(const task& subject, task_event&& event);
    /// Returns delivery numbers rather than references, because handling one task may remove
    /// another.
    template <class Condition>
    std::vector<delivery_number> find(Condition condition) const {
        std::vector<delivery_number> result;
        for (const auto& [number, each] : tasks_)
            if (std::invoke(condition, each))
                result.push_back(number);
        return result;
    }

    // deliveries.cpp: from a delivery to the waiting state
    void delay(task& held_task, state::delayed timers);
    void admit(task& held_task);
    bool settle_if_known(task& held_task);

    // dispatch.cpp: from the waiting state to a run
    bool dispatch(bool has_planned);
    bool has_free_slot() const { return slots_.free_count() > unconfirmed_.stalled_count; }
    task* next_to_start(bool has_planned);
    bool may_start(const task& first, bool has_planned);
    void start(task& first);
    void count_start(std::size_t slot);
    void run(std::size_t slot, task& first, std::vector<delivery_number> batch = {});
    std::vector<delivery_number> batch_behind(const task& first) const;
    bool may_share_run(const task& held_task) const;
    std::uint64_t batch_size(std::size_t queue) const;
    std::uint64_t task_limit() const;
    time_point batch_due_at(const task& first) const;
    bool needs_turn(std::size_t queue) const;
    task* find_suspect();
    bool is_surplus(const task& held_task) const;
    void hand_back_surplus();

    // results.cpp: from the end of a run to an outcome
    void on_run_ended(std::size_t slot, const run_result& result);
    void on_batch_ended(std::size_t slot, const run_result& result);
    void restart_later(task& held_task, std::size_t slot, const run_result& result,
                       time_point latest);
    void on_signalled(task& held_task, std::size_t slot, const run_result& result);
    void end_with_worker(task& held_task, const run_result& result);
    void fail(task& held_task, run_result result);
    void ask_for_drain(const task& held_task, const std::string& reason,
                       std::optional<int> exit_status);
    void count_for_breaker(std::size_t queue, const task_end& end);

    // endings.cpp: from an outcome to the acknowledgement
    void complete(task& held_task, task_end end, run_result result, std::vector<outgoing> copies);
    bool may_leave_slot(const task& held_task, const state::completing& attempt) const;
    void stall(task& held_task);
    outbox::deadlines deadlines_after_stop() const;
    void hand_back(task& held_task, std::optional<std::chrono::milliseconds> ran_for);
    void give_up(task& held_task);
    void publish(task& held_task, std::vector<outgoing> messages, outbox::deadlines time_limits);
    void on_outbox_result(const outbox::result& result);
    void on_postponed(task& held_task, bool is_confirmed);
    void on_completed(task& held_task, const outbox::result& result);
    void on_copied(task& held_task, const state::completing& attempt);
    void on_result_refused(task& held_task, state::completing& attempt,
                           outbox::deadlines time_limits);
    void publish_results(task& held_task, state::completing& attempt,
                         outbox::deadlines time_limits);
    void on_returned(task& held_task, bool is_confirmed);
    void finish(task& held_task, task_end end, std::optional<int> exit_status = {});
    task_outcome finish_unclaimed(task& held_task, task_outcome outcome);
    void leave_slot(const task& held_task);
    void settle(const claim& task_claim, bool requeues, std::optional<awaited_ack> awaited = {});
    bool remember_finished(const task_name& name, bool may_be_settled = true);

    // cancellation.cpp
    void end_cancelled(task& cancelled, const run_result& run);

    // long_tasks.cpp: runs that outlast the broker's consumer timeout
    void on_ack_deadline(task& held_task, claim& task_claim);
    void advance_lease(task& held_task);
    task* task_of_lease(std::uint64_t lease);
    void on_original_acknowledged(std::uint64_t lease, bool is_sent);
    void on_original_settled(std::uint64_t lease, bool is_certain);
    void end_lease(task& held_task, leases::aim aim, std::optional<task_name> finished = {});

    // interruptions.cpp: lost claims, and the worker's own end
    void void_claim(task& held_task);
    void void_claims(const std::function<bool(const origin&)>& are_lost,
                     const std::function<void(task&)>& on_active);
    void requeue_claim(task& held_task);
    void on_claim_lost(task& held_task);
    void fetch_redeliveries();
    void abandon(task& held_task, task_outcome outcome);
    void begin_drain(bool runs_held_tasks);

    scheduler_options options_;
    time_point now_ = {};
    action_queue actions_;
    slots slots_;
    rate_limiter rate_;
    shared_limiter shared_;
    consumer_set consumers_;
    poller poller_;
    outbox outbox_;
    leases leases_;
    ack_queue acks_;
    task_history history_;
    /// Finished tasks that can be acknowledged only when the broker redelivers them. The next
    /// delivery or reconnect clears the list.
    std::vector<task_name> unacknowledged_;

    std::map<delivery_number, task> tasks_;
    delivery_number last_number_ = 0;
    std::vector<queue_state> queues_;
    capacity room_; // the room for tasks, as measured by the last update()
    drain_state drain_;
    bool is_connected_ = false;
    timeout_rules timeouts_;
    /// If true, each polled queue may use only its own share of the prefetch.
    bool is_prefetch_divided_ = false;
    bool has_connection_ended_ = false;
    std::uint64_t started_count_ = 0;
    std::uint64_t delayed_count_ = 0;
    std::size_t returning_count_ = 0;
    unconfirmed_tasks unconfirmed_;
    delivery_number last_redelivery_ = 0; // the latest task that may have crashed a worker

    /// A suspect is a task that is one crash away from its crash limit. Each suspect runs alone, so
    /// that its next crash interrupts no other task.
    std::set<delivery_number> suspects_;
    /// True if the last task was a suspect. More suspects tend to follow, so the worker takes one
    /// task at a time.
    bool expects_suspects_ = false;

    time_point quiet_due_at_ = never; // see awaits_quiet()
};

} // namespace taskwire::tools::scheduling
