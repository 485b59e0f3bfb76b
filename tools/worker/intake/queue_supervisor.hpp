#pragma once

#include <broker/connection_watch.hpp>
#include <io/wake_up.hpp>
#include <worker/driver.hpp>

#include <cstddef>
#include <deque>
#include <functional>
#include <optional>

namespace taskwire::tools::worker {

/// Sets up a worker's queues, and deals with trouble in one of them. A worker with several queues
/// closes that queue, goes on with the others, and reopens it when it works again. It ends only
/// when none is left.
/// *Lifetimes*: it must outlive its coroutines; what it gets by reference is borrowed.
/// *Thread safety*: none; everything on the strand.
class queue_supervisor {
  public:
    /// `on_fatal`: the worker cannot go on.
    queue_supervisor(const strand& executor, const worker_options& options,
                     fetcher::connections over, work_queues& queues, driver& tasks,
                     connection_watch& connection, reporter& log,
                     std::function<void(const advice&)> on_fatal);

    /// Sets a queue up at the worker's start, and opens it for the scheduler.
    /// *Errors*: throws taskwire::error.
    asio::awaitable<void> open(std::size_t queue);

    void on_unavailable(std::size_t queue, const error& refusal);
    void on_fetch_failed(std::size_t queue, const error& fault);
    /// The queue is missing, unavailable or forbidden.
    void on_failed(std::size_t queue, const error& fault);

    /// Lets the event loop end.
    void stop();
    /// The exit status for a queue that is still lost; empty if there is none.
    std::optional<exit_code> lost_queue_status() const;

  private:
    struct queue_state {
        wake_up stopped;
        scheduling::backoff pause{std::chrono::seconds{1}, std::chrono::seconds{10}};
        std::chrono::steady_clock::time_point failed_at = {};
        std::optional<scheduling::queue_traits> traits = {}; // empty until it is set up
        bool is_reopening = false;
    };

    asio::awaitable<void> try_open(std::size_t queue);
    asio::awaitable<std::optional<advice>> prepare(std::size_t queue);
    asio::awaitable<void> reopen(std::size_t queue);
    asio::awaitable<bool> is_back(std::size_t queue);
    void note(std::size_t queue, const error& fault);
    void lose(std::size_t queue, advice reason);

    strand strand_;
    const worker_options& options_;
    fetcher::connections over_;
    work_queues& queues_;
    driver& driver_;
    connection_watch& connection_;
    reporter& log_;
    std::function<void(const advice&)> on_fatal_;
    std::deque<queue_state> states_;
    bool is_stopped_ = false;
};

} // namespace taskwire::tools::worker
