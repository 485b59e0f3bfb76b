#pragma once

#include <commands/worker/service.hpp>
#include <commands/worker/services/monitor.hpp>
#include <commands/worker/services/pause_watch.hpp>
#include <commands/worker/services/roll_call_probe.hpp>
#include <commands/worker/services/service_context.hpp>

#include <cstddef>
#include <deque>
#include <string>

namespace taskwire::tools::worker {

/// Answers the roll calls of one queue. It listens on the main connection, and publishes its
/// answers on the control connection. While the node of QUEUE.roll-call is down, it listens on the
/// standby queue; stats::roll_call_locator is how a caller finds that queue.
/// *Lifetimes*: it must outlive its coroutines; what it gets by reference is borrowed.
/// *Thread safety*: none; everything on the strand.
class roll_call_responder : public service {
  public:
    /// `id` identifies the worker in its answers.
    roll_call_responder(const service_context& context, pause_watch& pause, const monitor& reports,
                        std::size_t queue, std::string id);

    asio::awaitable<void> run();
    /// The probe must be started as a service of its own.
    roll_call_probe& probe() { return probe_; }
    /// Waits until the responder is listening or has failed to, but not beyond `deadline`.
    asio::awaitable<void> await_first_try(clock::time_point deadline);
    /// Call it when the connection is lost. Otherwise the client would restore this consumer along
    /// with the task consumers, and an unresponsive roll-call queue would delay them.
    void stop_listening();
    void set_channel_allowed(bool is_allowed);
    /// Deletes the roll-call queue to make room for another queue at the broker's queue limit.
    /// Returns false if the responder is not listening.
    /// *Errors*: throws taskwire::error.
    asio::awaitable<bool> give_up_queue();

  private:
    struct open_question {
        delivery message;
        std::optional<cancel_progress> cancel;
    };

    asio::awaitable<void> listen();
    asio::awaitable<void> choose_queue();
    asio::awaitable<void> declare_queue(std::chrono::milliseconds time_max);
    void on_failure(const error& fault);
    void leave_standby_queue();
    asio::awaitable<void> answer(delivery question);
    asio::awaitable<void> send_answers();
    asio::awaitable<void> publish_answers();
    asio::awaitable<void> delete_if_unused();
    bool may_listen() const { return !is_stopped() && !has_given_up_ && is_channel_allowed_; }
    bool is_on_standby() const { return address_ != roll_call_queue_of(queue_.name); }
    bool must_return() const { return is_on_standby() && !probe_.is_waiting(); }
    void on_tried();

    const service_context& context_;
    pause_watch& pause_;
    const monitor& reports_;
    const work_queue& queue_;
    std::string id_;
    roll_call_probe probe_;
    std::string address_; // the queue to listen on: QUEUE.roll-call or the standby queue
    consumer questions_;
    std::deque<open_question> unanswered_; // send_answers() runs while this is not empty
    wake_up tried_;
    bool has_tried_ = false;
    bool has_listened_ = false;
    bool has_unused_queue_ = false; // `address_` is declared, but has had no consumer
    bool has_given_up_ = false;
    bool is_channel_allowed_ = true;
};

} // namespace taskwire::tools::worker
