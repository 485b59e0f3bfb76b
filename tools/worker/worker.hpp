#pragma once

#include <broker/advice.hpp>
#include <broker/connection_watch.hpp>
#include <broker/queues.hpp>
#include <console/reporter.hpp>
#include <scheduler/shift.hpp>
#include <io/alarm_clock.hpp>
#include <io/end_signals.hpp>
#include <io/output.hpp>
#include <io/wake_up.hpp>
#include <worker/census.hpp>
#include <worker/crew.hpp>
#include <worker/lookout.hpp>
#include <worker/options.hpp>
#include <worker/stop_watchdog.hpp>

#include <asio/cancellation_signal.hpp>
#include <asio/io_context.hpp>

#include <memory>
#include <string>

namespace taskwire::tools::worker {

/// A run of taskwire-worker: it opens and closes the connections, tells the shift of signals and
/// faults, and carries out what that says.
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
    using phase = scheduling::shift::phase;

    // worker.cpp: the course of a run
    client_options make_client_options(const connect_options& to);
    work_queues make_queues();
    asio::awaitable<void> work();
    asio::awaitable<void> open();
    asio::awaitable<void> prepare(const work_queue& queue);
    void start_work();
    asio::awaitable<void> await_reader();
    asio::awaitable<void> close();

    // worker_events.cpp: what happens, and what the shift says to it
    crew::handlers make_handlers();
    void on_event(const scheduling::task_event& what);
    void on_overdue(std::size_t queue, const error& why, const std::string& task_id);
    void on_lost(const work_queue& queue, const error& why);
    void on_connection_event(const any_client_event& event);
    void on_connection_ended(const close_reason& why);
    void on_output_failure(std::error_code why);
    void fail(const advice& what);
    void carry_out();
    void watch_shift();
    void obey(const scheduling::shift_event& what);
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
    client_options how_;
    output out_;
    command_output printed_;
    carrier carrier_;
    uuid_source ids_;
    work_queues queues_;
    scheduling::desk desk_;
    scheduling::shift shift_;
    end_signals signals_;
    stop_watchdog watchdog_;
    crew crew_;
    lookout lookout_;
    census census_;
    wake_up changed_;
    alarm_clock alarm_; // of the shift
    asio::cancellation_signal abort_start_;
    client client_;
    bool is_lost_ = false; // the connection, for good
};

} // namespace taskwire::tools::worker
