#pragma once

#include <worker/report/monitor.hpp>
#include <worker/services/pause_watch.hpp>
#include <worker/services/service.hpp>
#include <worker/services/service_context.hpp>

#include <cstddef>
#include <deque>
#include <string>

namespace taskwire::tools::worker {

/// Answers the roll calls of one queue. It listens on the main connection, and publishes its
/// answers on the control connection.
/// *Lifetimes*: it must outlive its coroutines; what it gets by reference is borrowed.
/// *Thread safety*: none; everything on the strand.
class roll_call_responder : public service {
  public:
    /// `id` identifies the worker in its answers.
    roll_call_responder(const service_context& context, pause_watch& pause, const monitor& reports,
                        std::size_t queue, std::string id);

    asio::awaitable<void> run();
    /// Returns when it listens or has failed to, but at `deadline` at the latest.
    asio::awaitable<void> await_first_try(clock::time_point deadline);
    /// Call it when the connection is lost. The client would restore this consumer with those of
    /// the tasks, and a silent queue would hold that up.
    void stop_listening();
    void set_channel_allowed(bool is_allowed);
    /// Deletes its queue to make room for another. Returns false if it has none.
    /// *Errors*: throws taskwire::error.
    asio::awaitable<bool> give_up_queue();

  private:
    struct open_question {
        delivery message;
        std::optional<cancel_progress> cancel;
    };

    asio::awaitable<void> listen();
    asio::awaitable<void> answer(delivery question);
    asio::awaitable<void> send_answers();
    asio::awaitable<void> delete_if_unused();
    bool may_listen() const { return !is_stopped() && !has_given_up_ && is_channel_allowed_; }
    void on_tried();

    const service_context& context_;
    pause_watch& pause_;
    const monitor& reports_;
    const work_queue& queue_;
    std::string id_;
    consumer questions_;
    std::deque<open_question> unanswered_; // send_answers() runs while there are any
    wake_up tried_;
    bool has_tried_ = false;
    bool has_unused_queue_ = false; // it has declared the queue, but not consumed from it
    bool has_given_up_ = false;
    bool is_channel_allowed_ = true;
};

} // namespace taskwire::tools::worker
