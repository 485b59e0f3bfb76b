#pragma once

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <utility>

#include <taskwire/proto/saturating.hpp>
#include <taskwire/types.hpp>

namespace taskwire::proto {

/// A *flush*: the wait, during a close, for the outcomes of the messages that were published before
/// the close.
///
/// The flush continues while the broker keeps answering these messages. It gives up after `timeout`
/// without an answer, with or without a connection. This class only counts the messages. The owner
/// has to mark them, because they can be in a `publish_window`, or still on their way to one.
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
        if (count_ == 0) // the flush has given up on this message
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

/// The time limit that all flushes of a client share once its program was asked to stop, so that
/// the timeouts of consecutive flushes do not add up. The time runs only during a flush, and each
/// answer of the broker restarts it.
class shared_flush_time {
  public:
    shared_flush_time(std::chrono::milliseconds timeout, std::size_t flush_count, time_point now)
        : timeout_(saturating_cast(timeout)), flush_count_(flush_count), counted_until_(now) {}

    void on_flush_started(time_point now) {
        if (flush_count_++ == 0)
            counted_until_ = now;
    }
    void on_flush_ended(time_point now) {
        used_ += now - std::exchange(counted_until_, now);
        --flush_count_;
    }
    void on_answer(time_point now) {
        used_ = {};
        counted_until_ = now;
    }

    bool is_used_up() const { return used_ >= timeout_; }
    /// When the flushes in progress give up.
    time_point deadline() const {
        return saturating_add(counted_until_, timeout_ - std::min(used_, timeout_));
    }

  private:
    duration timeout_;
    std::size_t flush_count_; ///< in progress
    duration used_{};
    time_point counted_until_;
};

} // namespace taskwire::proto
