#pragma once

#include <broker/advice.hpp>
#include <broker/connection_watch.hpp>
#include <broker/queues.hpp>
#include <console/reporter.hpp>
#include <desk/end_status.hpp>
#include <io/end_signals.hpp>
#include <io/output.hpp>
#include <io/wake_up.hpp>
#include <worker/crew.hpp>
#include <worker/idle_watch.hpp>
#include <worker/lookout.hpp>
#include <worker/options.hpp>

#include <asio/cancellation_signal.hpp>
#include <asio/io_context.hpp>

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace taskwire::tools::worker {

/// A run of taskwire-worker, from connecting to the exit status.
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
    enum class state { starting, working, closing };

    // worker.cpp: the course of a run
    client_options make_client_options(const connect_options& to);
    work_queues make_queues();
    std::string queue_names() const;
    asio::awaitable<void> work();
    asio::awaitable<void> open();
    asio::awaitable<void> prepare_queue(const work_queue& queue);
    asio::awaitable<void> check_failed_queue(const work_queue& queue);
    asio::awaitable<void> refuse_stream(const work_queue& queue);
    void start_intakes();
    asio::awaitable<void> watch_idle();
    asio::awaitable<void> watch_rungs();
    asio::awaitable<void> check_rungs();

    // worker_empty.cpp: whether tasks are left
    asio::awaitable<bool> is_all_empty();
    asio::awaitable<bool> is_queue_empty(std::size_t queue);
    asio::awaitable<bool> are_rungs_empty(rungs& which);
    asio::awaitable<bool> are_retries_back();
    void fail_for_lack_of_sight(const work_queue& queue, const error& refusal);

    // worker_finish.cpp: its end in order
    asio::awaitable<void> finish();
    asio::awaitable<void> close();

    // worker_ends.cpp: what ends it
    crew::handlers make_handlers();
    void on_event(const desk::task_event& what);
    void on_task_end(rungs& waiting, const desk::task_end& end);
    void on_overdue(std::size_t queue, const error& why, const std::string& task_id);
    void on_lost(const work_queue& queue, const error& why);
    void on_connection_event(const any_client_event& event);
    void on_connection_ended(const close_reason& why);
    void on_output_failure(std::error_code why);
    void on_signal(int number);
    void stop();
    void stop_starting();
    void die(int number);
    void drain(bool with_surplus);
    void give_up();
    void fail(int status, const std::string& problem, const std::string& remedy);
    void fail(const advice& what) { fail(to_int(what.code), what.problem, what.remedy); }
    void call_after(asio::steady_timer& timer, std::chrono::milliseconds time,
                    void (worker::*what)());
    void on_time_over();
    void on_drain_time_over();
    void watch_reader();
    void on_reader_time_over();
    void on_settle_time_over();
    const desk::desk& tasks() const { return crew_.tasks(); }
    std::string running_tasks() const;
    void changed();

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
    crew crew_;
    lookout lookout_;
    idle_watch idle_;
    wake_up changed_;
    asio::steady_timer time_over_;
    asio::steady_timer drain_over_;
    asio::steady_timer settle_over_;
    asio::steady_timer next_check_; // of the rungs
    end_signals signals_;
    asio::cancellation_signal stop_starting_;

    client client_;
    desk::end_status status_;

    state state_ = state::starting;
    std::uint64_t read_until_ = 0;                // of stdout, when it was last looked at
    bool is_lost_ = false;                        // the connection, for good
    bool is_settling_ = false;                    // told to end, and the last task is over
    bool is_silent_ = false;                      // the broker, for too long since then
    bool is_drain_timed_ = false;                 // --drain-timeout has begun
    clock::time_point returning_until_ = {};      // what the broker has taken back
    std::optional<clock::time_point> stopped_at_; // told to end, by a signal or --max-time
};

} // namespace taskwire::tools::worker
