#pragma once

#include <commands/worker/driver.hpp>
#include <commands/worker/scheduler/lifecycle.hpp>
#include <commands/worker/services/empty_check.hpp>
#include <commands/worker/services/monitor.hpp>
#include <commands/worker/services/pause_watch.hpp>
#include <commands/worker/services/queue_supervisor.hpp>
#include <commands/worker/services/roll_calls.hpp>
#include <commands/worker/services/shared_limit.hpp>
#include <commands/worker/stop_watchdog.hpp>
#include <commands/worker/worker_options.hpp>
#include <common/console/reporter.hpp>
#include <common/io/alarm_clock.hpp>
#include <common/io/end_signals.hpp>
#include <common/io/output.hpp>
#include <common/io/wake_up.hpp>
#include <queues/broker/advice.hpp>
#include <queues/broker/connection_watch.hpp>
#include <queues/broker/queues.hpp>

#include <asio/cancellation_signal.hpp>
#include <asio/io_context.hpp>

#include <deque>
#include <memory>
#include <string>

namespace taskwire::tools::worker {

/// A run of `taskwire worker`: it opens and closes the connections, reports signals and errors to
/// the lifecycle, and executes its decisions.
/// *Lifetimes*: the io_context and the reporter are borrowed, and must outlive the worker.
/// *Thread safety*: none; run() runs the io_context on the calling thread, which must live as long
/// as the program: children die with it.
class worker {
  public:
    worker(asio::io_context& io, const worker_options& options, const connect_options& to,
           reporter& say, std::shared_ptr<descendants> family);
    worker(const worker&) = delete;
    worker& operator=(const worker&) = delete;
    ~worker() = default;

    /// Returns the exit status.
    int run();

  private:
    using clock = std::chrono::steady_clock;
    using phase = scheduling::lifecycle::phase;

    // worker.cpp: the course of a run
    client_options make_client_options();
    work_queues make_queues();
    asio::awaitable<void> work();
    asio::awaitable<void> open();
    asio::awaitable<void> open_next_queue();
    void start_work();
    asio::awaitable<void> await_settled();
    asio::awaitable<void> await_reader();
    asio::awaitable<void> close();

    // worker_events.cpp: what happens, and what the lifecycle decides
    driver::handlers make_handlers();
    void on_event(const scheduling::task_event& what);
    void on_taken_back(std::size_t queue, const error& why, const std::string& task_id);
    void on_consumer_failed(std::size_t queue, const error& why);
    void on_connection_event(const any_client_event& event);
    void on_channel_shortage(const error& refusal);
    void on_connection_ended(const close_reason& why);
    void on_output_failure(std::error_code why);
    /// Like report_fatal(), and names the running tasks that the worker waits for.
    void fail(const advice& what);
    /// Begins a drain, and logs the error if it is the first. Returns true in that case.
    bool report_fatal(const advice& what);
    void carry_out();
    void watch_lifecycle();
    void execute(const scheduling::lifecycle_event& what);
    asio::awaitable<void> look_for_tasks();
    /// "2 tasks (a, b)"; "" if none runs.
    std::string running_tasks() const;

    asio::io_context& io_;
    const worker_options& options_;
    reporter& say_;
    std::shared_ptr<descendants> family_;
    advice_context context_;
    strand strand_;
    connection_watch watch_;
    output out_;
    scheduling::scheduler scheduler_;
    connections over_;
    queue_counter counter_;
    uuid_source ids_;
    work_queues queues_;
    scheduling::lifecycle lifecycle_;
    end_signals signals_;
    stop_watchdog watchdog_;
    driver driver_;

    service_context parts_;
    service_group services_;
    queue_supervisor supervisor_;
    queue_sampler sampler_;
    std::deque<shared_limit> limits_;
    monitor monitor_;
    empty_check empty_check_;
    std::deque<pause_watch> pauses_; // by queue
    roll_calls roll_calls_;

    wake_up changed_;
    alarm_clock alarm_; // of the lifecycle
    asio::cancellation_signal abort_start_;
    bool is_lost_ = false; // the connection is lost for good
};

} // namespace taskwire::tools::worker
