#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <string_view>
#include <vector>

#include <asio/steady_timer.hpp>

#include <taskwire/detail/async/completion_queue.hpp>
#include <taskwire/detail/async/completions.hpp>
#include <taskwire/failure.hpp>
#include <taskwire/proto/flush_wait.hpp>

namespace taskwire::detail {

/// The messages that a flush waits for.
enum class flush_scope {
    all,
    unattended, ///< those for which no thread of a blocking client waits
};

/// Gets the number of messages that a flush has given up. It may be called inside a transition.
using flush_callback = callback<std::size_t>;

/// Runs a `proto::flush_wait` for an owner of messages: a publisher, a work queue or a
/// `loop_client`.
/// *Thread safety*: only on the strand.
class flush_timer {
  public:
    /// Ends the marked messages with that failure, when the flush gives up.
    using drop_function = std::function<void(const failure&)>;
    flush_timer(completion_queue& queue, drop_function drop_messages)
        : records_(queue.records()),
          drop_messages_(std::move(drop_messages)),
          rule_(records_.flush_timeout),
          timer_(queue.get_strand()) {}

    bool is_waiting() const { return rule_.is_waiting(); }
    /// True after `request_stop`. The owner must then `add` each new message to the flush.
    bool is_stopping() const { return records_.stop_time.has_value(); }
    /// Waits for `count` further messages. This object must live as long as `owner`.
    void add(std::size_t count, std::weak_ptr<void> owner);
    /// Calls back when the flush has ended; at once if there is none. `done` may be empty.
    void wait(flush_callback done);
    void on_outcome(bool is_answer);
    /// Call it whenever the broker answers a message, even one that a flush has given up.
    void on_answer() {
        if (records_.stop_time) [[unlikely]]
            records_.stop_time->on_answer(now());
    }
    void give_up();
    /// Drops waiting handlers uncalled: the io_context is being destroyed.
    void abandon() { const auto dropped = std::exchange(waiters_, {}); }

  private:
    time_point deadline() const;
    void watch_deadline(std::weak_ptr<void> owner);
    void finish(std::size_t dropped_count);

    records& records_;
    drop_function drop_messages_;
    proto::flush_wait rule_;
    asio::steady_timer timer_;
    std::vector<flush_callback> waiters_;
};

/// The failure of a close whose flush has given up `count` messages; none if that is 0.
failure flush_failure(std::size_t count, std::string_view cause = {});
/// Prints that failure, for an end that has no result.
void print_flush_failure(std::size_t count);

/// Wraps the callback of a publisher's or work queue's `close`. It fails if the flush has given up
/// messages, and otherwise if `source` has unread failures.
struct close_report {
    close_report(completion_queue& queue, failure_source source, close_callback done);

    flush_callback on_flushed;
    close_callback on_closed;
};

} // namespace taskwire::detail
