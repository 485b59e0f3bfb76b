#pragma once

#include <commands/schedule/clock_offset.hpp>
#include <commands/schedule/options.hpp>
#include <commands/schedule/run_log.hpp>
#include <commands/schedule/turn.hpp>
#include <common/health/server.hpp>
#include <common/health/service_manager.hpp>
#include <common/io/alarm_clock.hpp>
#include <common/io/end_signals.hpp>
#include <queues/broker/connection_pool.hpp>
#include <queues/broker/connection_watch.hpp>

#include <asio/io_context.hpp>

namespace taskwire::tools::schedule {

/// The running scheduler. For each queue whose planner has work, it takes a turn, which is
/// exclusive use of the queue's history (see `turn`). At most two turns run at a time. A turn that
/// fails is tried again, and does not hold up the other queues.
/// *Lifetimes*: the arguments are borrowed. *Thread safety*: none; everything on the strand.
class driver {
  public:
    driver(asio::io_context& io, const schedule_options& options, const connect_options& connection,
           reporter& log);

    /// Returns the exit status.
    int run();

  private:
    using clock = std::chrono::steady_clock;

    /// The scheduler's state for one work queue.
    struct lane {
        explicit lane(std::size_t catch_up) : runs(catch_up) {}

        planner runs;
        std::unique_ptr<turn> active;
        clock::time_point active_since = {};
        clock::time_point not_before = {};
        std::chrono::seconds backoff{0};
        std::string problem;      // why the last turn failed; "" if it succeeded
        bool is_prepared = false; // the work queue and the state queue are known to exist
        bool has_history = false; // this scheduler has stored a history
        bool is_new = false;      // this scheduler has created the state queue
        bool is_starting = false; // no turn has succeeded since the program started
        bool is_unusable = false; // a configuration or permission error at start-up
    };

    void load(const crontab& table, bool is_start);
    void await_reload();

    asio::awaitable<void> connect();
    void on_connection_event(const any_client_event& event);
    void on_connected();
    void check_channel_limit(const error& fault);

    instant corrected_time() const { return current_time() + clock_.offset(); }
    void observe_clock();
    void advance();

    // driver_turns.cpp
    void start_turns();
    asio::awaitable<void> run_turn(std::string queue, lane& work);
    asio::awaitable<std::optional<advice>> publish_due_runs(const std::string& queue, lane& work);
    asio::awaitable<void> correct_clock(turn& active);
    asio::awaitable<void> report_missing_history(const std::string& queue, const lane& work);
    std::string policy_for(const std::string& state_queue) const;
    void on_turn_failed(lane& work, const advice& problem);

    void fail(const advice& problem);
    void stop();
    void close();

    /// Why the endpoint /ready fails; "" if the scheduler is ready.
    std::string obstacle() const;
    health::response respond(const health::request& request) const;

    asio::io_context& io_;
    const schedule_options& options_;
    const connect_options& connection_;
    reporter& log_;
    strand strand_;
    connection_pool pool_;
    connection_watch watch_;
    run_log run_log_;
    client broker_;
    broker_facts facts_; // read again in each turn
    publisher publisher_;
    std::map<std::string, lane> lanes_; // by queue
    clock_tracker clock_;
    std::string alarm_;         // why the broker blocks publishers; "" if it does not
    std::string skipped_entry_; // why one is skipped; "" if none is
    alarm_clock timer_;
    end_signals stop_signals_;
    asio::signal_set reload_signal_;
    std::optional<health::server> health_;
    health::service_manager manager_;
    health::service_phase phase_ = health::service_phase::starting;
    std::optional<clock::time_point> stop_deadline_;
    /// True once a turn has stored a history. Before that, a configuration error can end the
    /// program.
    bool has_had_turn_ = false;
    /// How long to wait for the creator of an empty state queue. It is 0 after one wait in vain,
    /// so that many such queues do not delay the start.
    std::chrono::seconds creator_wait_{1};
    bool has_reload_failed_ = false;
    bool is_closed_ = false;
    exit_code status_ = exit_code::ok;
};

} // namespace taskwire::tools::schedule
