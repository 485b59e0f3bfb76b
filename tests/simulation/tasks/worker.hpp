#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <set>
#include <vector>

#include <scheduler/desk.hpp>
#include <scheduler/shift.hpp>

#include <simulation/tasks/conduct.hpp>
#include <simulation/tasks/end_conduct.hpp>
#include <simulation/tasks/line.hpp>

namespace taskwire::simulation::tasks {

/// How a worker is called, and what it meets.
struct worker_options {
    tools::scheduling::desk_options desk;
    tools::scheduling::shift_options shift;
    bool counts_deliveries = true; ///< the queue of tasks does
    bool is_broker_patient = false;
    unsigned stumble_percent = 0; ///< commands that cannot be started at once
    duration clock_error{};
    bool is_undisturbed = false;  ///< no fault befalls it, and its connections are quick
    bool is_of_format_1 = false;  ///< it neither reads nor writes a delay_note
    bool reader_may_stall = true; ///< for good, at a stop
    bool has_command_file = true;
    bool has_rungs = true; ///< for tasks that fail; else it may not declare them
    bool may_publish = true;
    bool reconnects = true;
};

/// One worker process: the real desk and shift, with hands that reach into the model broker. It has
/// one connection with a channel for each slot, and one for its copies.
class worker {
  public:
    /// `on_death`: a task has killed it, or it has ended.
    worker(surroundings& all, broker& host, task_book& book, worker_options options,
           timeline::action on_death);

    void suspend(duration pause) {
        self_.suspend(pause);
        judge_.on_suspended();
    }
    /// Nothing more will happen.
    void judge() const {
        judge_.on_rest(consumer_count());
        end_judge_.on_rest();
    }
    /// It gets so many signals, within some seconds.
    void stop(unsigned signal_count);
    /// Whoever read its stdout has gone.
    void lose_output();
    line& any_line(dice& roll) { return roll.chance(60) ? input_ : output_; }

  private:
    using task_number = tools::scheduling::delivery_number;
    struct taken_task {
        message what;
        broker::session by = 0;
        std::uint64_t tag = 0;
        std::vector<task_number> run_with = {}; ///< itself, and the rest of its batch
    };
    struct task_channel {
        broker::session session = 0; ///< 0: it does not consume
        bool is_wanted = true;
        std::size_t prefetch_count = 1;
        bool has_ended = false;
        tools::scheduling::channel_phase phase = tools::scheduling::channel_phase::ended;
    };

    // what happens
    void on_open();
    void on_lost();
    void consume(std::size_t channel);
    void on_delivery(std::size_t channel, broker::session by, const delivery& next);
    void on_overdue(std::size_t channel, broker::session by);
    void on_deleted(std::size_t channel, broker::session by);
    void on_command_end(task_number task, std::uint64_t run);
    void set_phase(std::size_t channel, tools::scheduling::channel_phase phase);
    tools::scheduling::channel_phase resting_phase(std::size_t channel) const;

    // what the desk orders
    void carry_out();
    void judge_quiet();
    void wake_at(time_point when, time_point& armed_for, timeline::action what);
    template <class Order>
    void see_and_obey(const Order& what) {
        judge_.see(what);
        obey(what);
    }
    void obey(const tools::scheduling::order::run& what);
    void obey(const tools::scheduling::order::terminate& what);
    void obey(const tools::scheduling::order::settle& what);
    void obey(const tools::scheduling::order::forget& what) { taken_.erase(what.delivery); }
    void obey(const tools::scheduling::order::copy& what);
    void obey(const tools::scheduling::order::drop_copy& what) { copies_.erase(what.task); }
    void obey(const tools::scheduling::order::rest& what);
    void obey(const tools::scheduling::order::resume& what);
    void obey(const tools::scheduling::order::look& what);
    void obey(const tools::scheduling::order::settle_row& what);
    void obey(const tools::scheduling::order::cancel& what);
    void obey(const tools::scheduling::order::lease& what);
    void obey(const tools::scheduling::order::remove& what);
    void obey(const tools::scheduling::order::tell& what);
    tools::scheduling::copy_result why_not_kept(const tools::scheduling::order::copy& what) const;
    std::size_t consumer_count() const;
    void rest(std::size_t channel);
    void end_run(task_number task, tools::scheduling::run_result how);

    // worker_bodies.cpp
    bool pass(std::size_t channel, broker::session by, const delivery& next);
    void write(task_number task, std::uint64_t lost_runs);
    void on_written();
    void forget_body(task_number task);

    // worker_end.cpp
    void on_signal(int number);
    void on_stop();
    void await_end(duration time_left);
    void fail(int status);
    void obey(const tools::scheduling::shift_event& what);
    void ask_if_empty();
    void watch_shift();
    void close(int steps_left);

    static constexpr task_number forgotten = 0;

    surroundings& all_;
    broker& host_;
    task_book& book_;
    worker_options options_;
    timeline::action on_death_;
    process self_;
    line input_;
    line output_;
    tools::scheduling::desk desk_;
    tools::scheduling::shift shift_;
    end_conduct end_judge_;
    conduct judge_;
    std::vector<task_channel> channels_;
    std::map<task_number, taken_task> taken_;
    std::map<task_number, std::uint64_t> runs_; ///< commands that run: each has a number of its own
    std::map<task_number, std::uint64_t> copies_; ///< on their way, likewise
    std::vector<std::string> leases_;             ///< all that it has declared
    std::set<task_number>
        unread_runs_; ///< of those that run: they have ended, but for their output
    std::deque<task_number> unwritten_; ///< bodies
    tools::scheduling::reader_state reader_;
    std::optional<time_point> idle_since_;
    std::uint64_t last_number_ = 0;
    time_point desk_armed_for_ = never;
    time_point shift_armed_for_ = never;
    bool is_reader_stalled_ = false; ///< for good
    bool is_lost_ = false;           ///< its connection, for good
    bool is_signalled_ = false;
    bool is_busy_ = false;
    bool is_stopped_ = false;
    bool is_dead_ = false;
};

} // namespace taskwire::simulation::tasks
