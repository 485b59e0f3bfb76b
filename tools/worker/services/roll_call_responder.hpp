#pragma once

#include <broker/carrier.hpp>
#include <broker/connection_watch.hpp>
#include <io/wake_up.hpp>
#include <worker/report/monitor.hpp>
#include <worker/services/pause_watch.hpp>

#include <cstddef>
#include <deque>
#include <string>

namespace taskwire::tools::worker {

/// Answers the roll calls of a worker's queues. It uses only the control connection, so that a
/// refusal, a limit or an alarm cannot affect the connection that holds the tasks.
/// *Lifetimes*: it must outlive its coroutines; what it gets by reference is borrowed.
/// *Thread safety*: none; everything on the strand.
class roll_call_responder {
  public:
    roll_call_responder(const strand& executor, const driver& tasks, carrier& by,
                        const connection_watch& connection, pause_watch& pauses,
                        const monitor& reports, reporter& log);

    /// Returns when it listens or has failed to, but after a second at most.
    asio::awaitable<void> start();
    void on_reconnected();
    /// Lets the event loop end, once the control connection is closed.
    void stop();

  private:
    struct queue_state {
        wake_up next_try;
        bool has_tried = false;
        bool has_declared = false;
        bool is_listening = false;
        bool has_given_up = false;
    };

    asio::awaitable<void> serve(std::size_t queue);
    asio::awaitable<void> listen(std::size_t queue, planned_queue plan);
    asio::awaitable<void> answer(std::size_t queue, delivery question);
    asio::awaitable<void> delete_if_unused(std::size_t queue);
    asio::awaitable<bool> free_a_queue();
    void on_tried(std::size_t queue);

    strand strand_;
    const driver& driver_;
    carrier& by_;
    const connection_watch& connection_;
    pause_watch& pauses_;
    const monitor& reports_;
    reporter& log_;
    std::string id_;
    std::deque<queue_state> queues_;
    wake_up tried_;
    bool is_stopped_ = false;
};

} // namespace taskwire::tools::worker
