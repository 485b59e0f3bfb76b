#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <vector>

#include <commands/worker/scheduler/lifecycle.hpp>
#include <commands/worker/scheduler/scheduler.hpp>

#include <simulation/tasks/conduct.hpp>
#include <simulation/tasks/end_conduct.hpp>
#include <simulation/tasks/line.hpp>
#include <simulation/tasks/long_lived_child.hpp>
#include <simulation/tasks/scheduling_rules.hpp>

namespace taskwire::simulation::tasks {

/// How a worker is called, and what it meets.
struct worker_options {
    std::string name;
    tools::scheduling::scheduler_options scheduling;
    tools::scheduling::lifecycle_options lifecycle;
    bool has_command = true; ///< else it writes the bodies to its reader
    bool stays_open = false;
    bool counts_deliveries = true; ///< the queue of tasks does
    bool is_broker_patient = false;
    unsigned stumble_percent = 0; ///< commands that cannot be started at once
    duration clock_error{};
    bool is_of_format_1 = false;  ///< it neither reads nor writes a delay_note
    bool reader_may_stall = true; ///< for good, at a stop
    bool has_command_file = true;
    bool has_retry_queues = true; ///< for tasks that fail; else it may not declare them
    bool may_publish = true;
    bool reconnects = true;
    std::optional<std::size_t> paused_queue = {}; ///< when it starts

    /// No lease keeps a body, so one that is unread for too long loses its run.
    bool may_lose_unread_bodies() const {
        return !has_command && lifecycle.drain_time_max >= std::chrono::seconds{10};
    }
};

/// For a trace.
std::string describe(const worker_options& how);

/// One worker process: the real scheduler and lifecycle, with a driver that reaches into the model
/// broker. It has one connection for its tasks, and one for its copies and probes.
class worker {
  public:
    /// `on_death`: a task has killed it, or it has ended.
    worker(surroundings& all, broker& host, task_book& book, shared_limits& limits,
           worker_options options, timeline::action on_death);

    void suspend(duration pause);
    /// Its process is about to go, in order or not.
    void on_process_end();
    /// True if it would only poll from now on.
    bool is_at_rest() const;
    /// Nothing more will happen.
    void judge() const {
        judge_.on_rest(takes_tasks());
        end_judge_.on_rest();
    }
    /// It gets so many signals, within some seconds.
    void stop(unsigned signal_count);
    /// A roll call announces that a queue has been paused or resumed.
    void announce_pause(std::size_t queue, bool is_paused);
    /// A request of `taskwire cancel` for these tasks is on its way to the worker.
    void request_cancel(const std::set<std::uint32_t>& selection);
    /// Whoever read its stdout has gone.
    void lose_output();
    line& any_line(dice& roll) {
        if (permit_line_ && roll.chance(30))
            return *permit_line_;
        return roll.chance(60) ? input_ : output_;
    }

  private:
    using task_number = tools::scheduling::delivery_number;
    /// A channel that delivers tasks.
    struct task_channel {
        line* over = nullptr;
        broker::session session = 0; ///< 0: none
        tools::scheduling::origin from = {};
        bool has_consumer = false; ///< perhaps a temporary one
    };
    struct taken_task {
        message what;
        task_channel by;
        std::uint64_t tag = 0;
        bool has_run_or_copy = false;
    };
    struct consumer {
        task_channel channel = {};
        std::size_t prefetch = 1;
        bool is_wanted = false;
        bool is_cancelling = false;
    };
    struct active_run {
        std::uint64_t number = 0;
        std::vector<task_number> tasks = {};
        std::uint64_t lost_runs = 0;
    };

    // worker.cpp
    void carry_out();
    void judge_quiet();
    /// Tells the book that a fault has hit the tasks that this worker holds or has leased.
    void note_fault();
    bool takes_tasks() const;
    void wake_at(time_point when, time_point& armed_for, timeline::action what);
    void on_delivery(const task_channel& by, const delivery& next);
    void execute(const tools::scheduling::action::settle& what);
    void execute(const tools::scheduling::action::forget& what);
    void execute(const tools::scheduling::action::publish& what);
    void execute(const tools::scheduling::task_event& event);
    tools::scheduling::publish_result why_not_kept(const tools::scheduling::outgoing& what) const;

    // worker_channels.cpp
    void on_open();
    void on_lost();
    void set_paused(std::size_t queue, bool is_paused);
    void execute(const tools::scheduling::action::subscribe& what);
    void execute(const tools::scheduling::action::cancel& what);
    void execute(const tools::scheduling::action::poll& what);
    void execute(const tools::scheduling::action::fetch& what);
    void consume(std::size_t number);
    task_channel channel_for(const tools::scheduling::action::fetch& what);
    broker::consumer receiver(const task_channel& on);
    bool extends_timeout(const task_channel& on) const {
        return on.has_consumer && options_.has_command;
    }
    void on_unsubscribed(std::size_t number);
    void on_overdue(const task_channel& on);
    void check_fetch_channels();
    void on_taken_back(const task_channel& on);
    void on_deleted(const task_channel& on);
    void reopen_later(std::size_t queue);

    // worker_runs.cpp
    void execute(const tools::scheduling::action::run& request);
    void execute(const tools::scheduling::action::terminate& request);
    void execute(const tools::scheduling::action::drain& notice);
    void open_children();
    void begin_run(std::size_t slot);
    void end_command(std::size_t slot, const tools::scheduling::run_result& result);
    void on_command_end(std::size_t slot, std::uint64_t run);
    void end_run(std::size_t slot, const tools::scheduling::run_result& result,
                 bool has_begun = true);
    void on_written();

    // worker_results.cpp
    std::shared_ptr<const tools::scheduling::run_output> output_of(task_number task) const;
    void send_result(const tools::scheduling::action::publish& request);

    // worker_cancellation.cpp
    bool is_selected_for_cancel(std::uint32_t task) const;
    void cancel_held_tasks();

    // worker_leases.cpp
    void execute(const tools::scheduling::action::lease& what);
    void execute(const tools::scheduling::action::delete_lease& what);

    // worker_permits.cpp
    std::unique_ptr<line> connect_for_permits();
    void request_permits();
    void send_permit_request(tools::scheduling::permit_pool& pool,
                             tools::scheduling::permit_request request);
    void on_permits_lost();

    // worker_end.cpp
    void on_signal(int number);
    void on_stop();
    void await_end(duration time_left);
    void fail(int status);
    void execute(const tools::scheduling::lifecycle_event& what);
    void ask_if_empty();
    void watch_lifecycle();
    void close(int steps_left);

    surroundings& all_;
    broker& host_;
    task_book& book_;
    shared_limits& limits_;
    worker_options options_;
    timeline::action on_death_;
    process self_;
    line input_;
    line output_;
    std::unique_ptr<line> permit_line_; ///< only under a shared limit
    tools::scheduling::scheduler scheduler_;
    tools::scheduling::lifecycle lifecycle_;
    end_conduct end_judge_;
    conduct judge_;
    scheduling_rules rules_;
    std::map<std::size_t, consumer> consumers_;
    std::vector<task_channel> unnoticed_timeouts_;
    std::vector<task_channel> fetch_channels_; ///< by queue
    std::map<task_number, taken_task> taken_;
    std::map<std::size_t, active_run> runs_;           ///< by slot
    std::deque<long_lived_child> children_;            ///< by slot, with --stay-open
    std::vector<std::string> leases_;                  ///< all that it has declared
    std::set<std::size_t> unread_runs_;                ///< they have ended, but for their output
    std::deque<std::optional<std::size_t>> unwritten_; ///< the slots of bodies, unless terminated
    tools::scheduling::reader_state reader_;
    std::optional<time_point> idle_since_;
    std::set<std::uint32_t> cancel_selection_;
    time_point selection_expires_at_;
    std::uint64_t last_number_ = 0;
    std::size_t request_count_ = 0; ///< polls and fetches in flight
    /// Without a command, events name no task. Its acknowledgement shows which one was dropped.
    std::size_t unnamed_drop_count_ = 0;
    time_point scheduler_armed_for_ = never;
    time_point lifecycle_armed_for_ = never;
    time_point permits_armed_for_ = never;
    bool is_reader_stalled_ = false; ///< for good
    bool is_lost_ = false;           ///< its connection, for good
    bool is_signalled_ = false;
    bool is_busy_ = false;
    bool is_stopped_ = false;
    bool is_dead_ = false;
    bool has_exited_ = false; ///< in order
};

} // namespace taskwire::simulation::tasks
