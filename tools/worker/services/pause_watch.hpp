#pragma once

#include <broker/carrier.hpp>
#include <io/wake_up.hpp>
#include <worker/driver.hpp>

#include <chrono>
#include <cstddef>
#include <vector>

namespace taskwire::tools::worker {

/// Tells the scheduler which queues are paused. `taskwire pause` announces a change by a roll call.
/// If its last answer is stale, the worker also checks the marker itself: before it starts a task,
/// and while it is paused. So a worker with an empty queue sends nothing.
/// *Lifetimes*: it must outlive its coroutines; what it gets by reference is borrowed.
/// *Thread safety*: none; everything on the strand.
class pause_watch {
  public:
    /// For how long an answer is trusted if nobody announces changes.
    static constexpr std::chrono::seconds answer_lifetime{5};
    /// An announcement is a message, so a broker alarm blocks it. The broker logs each check.
    static constexpr std::chrono::seconds announced_answer_lifetime{60};

    pause_watch(const strand& executor, driver& tasks, carrier& by, reporter& log);

    /// Reads the marker. If that is impossible, the queue stays as it is.
    asio::awaitable<void> check(std::size_t queue);
    /// Until stop().
    asio::awaitable<void> await_resumes();
    void stop();

    void set_announced(std::size_t queue, bool is_announced);
    /// Call it before the scheduler gets the delivery.
    void on_delivery(std::size_t queue);
    /// An announcement may have been missed.
    void on_disconnected();

  private:
    using clock = std::chrono::steady_clock;

    struct queue_state {
        bool is_stale() const {
            return has_missed ||
                   clock::now() >=
                       checked_at + (is_announced ? announced_answer_lifetime : answer_lifetime);
        }

        clock::time_point checked_at = {};
        bool is_announced = false;
        bool has_missed = false; // perhaps, an announcement
        bool is_forbidden = false;
        bool is_checking = false; // for a delivery
    };

    strand strand_;
    driver& driver_;
    carrier& by_;
    reporter& log_;
    std::vector<queue_state> queues_;
    wake_up stopped_;
    bool is_stopped_ = false;
};

} // namespace taskwire::tools::worker
