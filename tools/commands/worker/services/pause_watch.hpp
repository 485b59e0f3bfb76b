#pragma once

#include <commands/worker/service.hpp>
#include <commands/worker/services/queue_supervisor.hpp>
#include <commands/worker/services/service_context.hpp>

#include <chrono>
#include <cstddef>
#include <optional>
#include <string>

namespace taskwire::tools::worker {

/// Tells the scheduler whether one queue is paused. `taskwire pause` announces a change by a roll
/// call. An announcement can be missed, so the worker also reads the pause marker periodically
/// while the queue is paused or delivers tasks. While the marker cannot be read, no task of the
/// queue starts.
/// *Lifetimes*: it must outlive its coroutines; what it gets by reference is borrowed.
/// *Thread safety*: none; everything on the strand.
class pause_watch : public service {
  public:
    pause_watch(const service_context& context, queue_supervisor& supervisor, std::size_t queue);

    asio::awaitable<void> run();
    /// Reads the pause marker now.
    asio::awaitable<void> check(bool may_borrow_channel = false);
    /// True if the last answer is recent, and no announcement can have been missed since.
    bool is_fresh() const { return clock::now() < refresh_at(); }

    void set_announced(bool is_announced);
    /// Call it before the scheduler gets the delivery.
    void on_delivery();
    void on_disconnected() { read_at_.reset(); }

  private:
    std::chrono::milliseconds interval() const;
    clock::time_point refresh_at() const {
        return read_at_ ? *read_at_ + interval() : clock::time_point{};
    }
    /// When tasks must start to wait for a new check. This is later than refresh_at(), so that a
    /// busy worker can refresh the answer without holding up a task.
    clock::time_point expires_at() const {
        return read_at_ ? refresh_at() + interval() / 4 : clock::time_point{};
    }
    bool is_paused() const { return context_.tasks.is_paused(queue_.number); }
    asio::awaitable<bool> read();
    asio::awaitable<void> read_on_lent_channel();
    void on_unreadable();

    const service_context& context_;
    queue_supervisor& supervisor_;
    work_queue& queue_;
    wake_up checked_;
    std::optional<clock::time_point> read_at_;
    std::string obstacle_; // why the last read has failed
    bool has_failed_ = false;
    bool is_wanted_ = false; // a check is pending, usually for a task
    bool is_checking_ = false;
    bool is_announced_ = false;
    bool is_forbidden_ = false;
    bool borrows_channel_ = false; // the consumers use all channels that the broker allows
};

} // namespace taskwire::tools::worker
