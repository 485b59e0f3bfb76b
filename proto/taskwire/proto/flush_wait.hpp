#pragma once

#include <chrono>
#include <cstddef>
#include <utility>

#include <taskwire/proto/saturating.hpp>
#include <taskwire/types.hpp>

namespace taskwire::proto {

/// The wait of a close for the messages that were published before it: a *flush*.
///
/// It lasts while the broker keeps answering these messages, and gives up after `timeout` without
/// an answer, with or without a connection. The owner marks the messages that it has added, because
/// they can be anywhere: in a `publish_window`, or still on their way to one.
class flush_wait {
  public:
    explicit flush_wait(std::chrono::milliseconds timeout) : timeout_(timeout) {}

    /// Waits for `count` further messages. That does not restart the time of a flush in progress.
    void add(std::size_t count, time_point now) {
        if (count_ == 0)
            progress_at_ = now;
        count_ += count;
    }
    /// A marked message has its outcome. A confirm, a return and a nack are answers.
    void on_outcome(bool is_answer, time_point now) {
        if (count_ == 0) // it was given up
            return;
        --count_;
        if (is_answer)
            progress_at_ = now;
    }
    /// Ends the flush, and returns the number of messages that have no outcome.
    std::size_t give_up() { return std::exchange(count_, 0); }

    bool is_waiting() const { return count_ != 0; }
    /// When to call `give_up`.
    time_point deadline() const {
        return is_waiting() ? saturating_add(progress_at_, timeout_) : never;
    }

  private:
    std::chrono::milliseconds timeout_;
    std::size_t count_ = 0;
    time_point progress_at_{};
};

} // namespace taskwire::proto
