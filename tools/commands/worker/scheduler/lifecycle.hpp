#pragma once

#include <commands/worker/scheduler/end_status.hpp>
#include <commands/worker/scheduler/idle_watch.hpp>
#include <commands/worker/scheduler/scheduler.hpp>

#include <chrono>
#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <vector>

namespace taskwire::tools::scheduling {

/// When a worker is to exit, besides scheduler_options::task_count_max.
struct lifecycle_options {
    bool ends_when_empty = false;
    std::optional<std::chrono::milliseconds> idle_time_max = {};
    std::optional<std::chrono::milliseconds> time_max = {};
    /// From the start of a drain until the remaining runs are terminated.
    std::optional<std::chrono::milliseconds> drain_time_max = {};
    /// A task that waits for a retry makes the exit status 75.
    bool reports_retry = false;
};

enum class lifecycle_event_kind {
    // to be executed
    ask_if_empty, // lifecycle::on_answer must follow
    abort_start,  // stop waiting for the broker or its queue
    die,          // die of `signal` at once; closing the connection requeues the tasks

    // to be reported
    draining,
    idle_for_long,
    empty,
    time_over,
    stopped,         // by `signal`; the worker waits for the `running` tasks
    hurried,         // by a second `signal`; the worker terminates the running tasks
    drain_time_over, // the drain has timed out; the worker terminates the running tasks
    unread,          // nobody reads stdout; the worker terminates the running tasks
    silent,          // the broker does not answer; it will redeliver what is unsettled
};

struct lifecycle_event {
    lifecycle_event_kind kind = lifecycle_event_kind::draining;
    int signal = 0;
    std::vector<std::string> running = {}; // task ids
};

/// The progress of whoever reads the worker's stdout, in bytes.
struct reader_state {
    std::uint64_t taken = 0;
    std::uint64_t pending = 0;
};

/// Decides when a worker drains, when it terminates its runs, how long that may take, and the exit
/// status. It has no I/O and no clock. After each input its owner handles its events, then the
/// scheduler's actions, and calls on_deadline() in time.
///
/// The first signal stops the scheduler, the second aborts its runs, the third ends the process.
/// After a stop, neither a silent broker nor a stalled reader holds up the exit.
/// *Lifetimes*: the scheduler is borrowed. *Thread safety*: none.
class lifecycle {
  public:
    enum class phase { starting, working, closing };

    /// How long a stopped worker waits for a reader that takes nothing.
    static constexpr std::chrono::seconds reader_time_max{3};
    /// How long a stopped worker waits for the broker's outstanding answers after its last task has
    /// ended. Handing a task back can take 5 s of this time.
    static constexpr std::chrono::seconds settle_time_max{8};
    /// A time_max of 0 means: start, then stop at once. This limits that start.
    static constexpr std::chrono::seconds start_time_max{10};
    /// Partial batches start this long before time_max, or they would never run.
    static constexpr std::chrono::seconds flush_lead{1};

    lifecycle(scheduler& tasks, const lifecycle_options& options, time_point now);

    // --- output
    std::optional<lifecycle_event> next_event();
    /// `never` if no timer is set. An early call of on_deadline() does no harm.
    time_point deadline() const;

    // --- inputs
    /// The worker is ready to take tasks.
    void on_working(time_point now);
    /// Call this whenever the scheduler is idle after its actions have been executed. The call
    /// causes no new actions.
    void on_idle(time_point now);
    void on_event(const task_event& event) { status_.on_event(event, tasks_); }
    /// `is_empty`: no task is left in the queues or their retry queues.
    void on_answer(bool is_empty, time_point now);
    /// The broker has taken tasks back.
    void on_taken_back(time_point now) { idle_.on_taken_back(now); }
    /// Tasks have disappeared from retry queues.
    void on_vanished() { status_.on_vanished(); }
    /// The worker has gone on without one of its queues. Only the exit status changes.
    void on_queue_lost(int status) { status_.on_error(status); }
    /// `status` is the exit status that reports this signal.
    void on_signal(int number, int status, time_point now);
    /// The worker cannot go on, and drains. Returns true if this is its first error.
    bool on_error(int status, time_point now);
    /// Like a first signal, but it leaves the exit status alone.
    void stop(time_point now);
    /// Nothing can be written to stdout, so no task can be completed.
    void on_output_lost(int status, time_point now);
    void on_deadline(const reader_state& reader, time_point now);
    /// The owner closes its connections; no timer counts any more.
    void on_closing() { phase_ = phase::closing; }

    // --- state
    bool is(phase which) const { return phase_ == which; }
    /// True if the worker was stopped by a signal, by stop(), or by time_max.
    bool is_stopped() const { return is_stopped_; }
    bool has_error() const { return status_.has_error(); }
    bool is_broker_silent() const { return is_broker_silent_; }
    /// True if the owner should close. While awaits_reader(), stdout must be read first.
    bool is_over() const { return tasks_.is_finished() || is_broker_silent_; }
    bool awaits_reader() const { return !tasks_.is_aborted(); }
    /// False if long-lived children get no more time to exit.
    bool awaits_children() const { return !tasks_.is_aborted() && !is_drain_over_; }
    /// True if the owner should close without any further request to the broker.
    bool is_hurried() const { return tasks_.is_aborted() || is_broker_silent_; }
    int exit_status() const { return status_.value(tasks_); }

  private:
    using kind = lifecycle_event_kind;

    bool is_watching() const { return is(phase::working) && !tasks_.is_draining(); }
    void observe(time_point now);
    void check_for_work(time_point now);
    void watch_reader(const reader_state& reader, time_point now);
    void drain(bool runs_held_tasks, time_point now);
    void abort(kind reason, time_point now);
    void emit(kind what, int signal = 0) {
        events_.push_back({what, signal, tasks_.running_ids()});
    }

    scheduler& tasks_;
    lifecycle_options options_;
    end_status status_;
    idle_watch idle_;
    std::deque<lifecycle_event> events_;
    phase phase_ = phase::starting;
    int signal_count_ = 0;
    bool is_stopped_ = false;
    bool is_settling_ = false; // stopped, and the last task is over
    bool is_broker_silent_ = false;
    bool is_drain_over_ = false;
    time_point time_over_at_;
    time_point flush_at_;
    time_point drain_over_at_ = never;
    time_point settle_over_at_ = never;
    time_point reader_check_at_ = never;
    std::optional<std::uint64_t> taken_at_check_; // reader_state::taken at the last check
};

} // namespace taskwire::tools::scheduling
