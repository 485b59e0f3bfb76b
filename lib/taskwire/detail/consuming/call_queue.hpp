#pragma once

#include <deque>
#include <exception>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <thread>
#include <vector>

#include <asio/cancellation_signal.hpp>

#include <taskwire/detail/consuming/any_handler.hpp>

namespace taskwire::detail {

/// Passes the calls of a handler from the strand to the handler's executor, and back.
///
/// A *job* on that executor takes the oldest queued call. Waking a thread costs more than a quick
/// handler, so while calls are quick, one job makes several. Another job is then waiting in the
/// executor, so that a free thread takes over if a call turns out to be slow.
/// *Lifetimes*: its jobs keep it alive, also beyond the connection's io_context.
/// *Thread safety*: the public functions only on the strand.
class call_queue : public std::enable_shared_from_this<call_queue> {
  public:
    /// Between `push` and `take_ended` it belongs to the handler's thread.
    struct call {
        std::vector<delivery> batch;
        response answer;
        std::exception_ptr thrown;
        bool has_started = false;
    };
    /// What runs a call: a thread for a function, and a cancellation slot for a coroutine.
    struct caller {
        std::thread::id thread{};
        asio::cancellation_slot coroutine{};
    };

    /// After a longer call, each queued call gets a job of its own.
    static constexpr std::chrono::microseconds quick_call_time{25};
    /// A job starts no further call after this time.
    static constexpr std::chrono::microseconds job_time_max{100};

    /// Calls have the numbers below `count`. Any thread may invoke `on_ended` when a call has
    /// ended, once until the next `take_ended`.
    call_queue(const any_handler& handler, std::size_t count, std::function<void()> on_ended);

    call& at(std::size_t number) { return calls_[number]; }
    /// Queues a call. `start_jobs` must follow.
    void push(std::size_t number);
    void start_jobs();
    /// Ends a call if it has not started.
    void withdraw(std::size_t number);
    /// Cancels a call if it is a running coroutine.
    void cancel(std::size_t number);
    /// Sets `numbers` to the calls that have ended.
    void take_ended(std::vector<std::size_t>& numbers);
    /// Empty unless the call is running.
    std::optional<caller> caller_of(std::size_t number);
    /// No further call starts, and neither the handler nor `on_ended` is referred to any more.
    void close();

  private:
    class job;

    /// Asio's cancellation is not thread-safe, so each coroutine runs on a strand of its own.
    struct cancellation {
        strand executor;
        std::weak_ptr<asio::cancellation_signal> signal;
    };

    bool reserve_job();
    void post_jobs(const any_handler& handler);
    void end(std::size_t number, std::unique_lock<std::mutex> lock);

    std::vector<call> calls_;

    std::mutex mutex_;
    const any_handler* handler_;
    std::deque<std::size_t> queued_;
    std::vector<std::optional<caller>> callers_;     ///< by number
    std::vector<const cancellation*> cancellations_; ///< by number; the jobs own them
    std::vector<std::size_t> ended_;
    std::size_t waiting_job_count_ = 0; ///< posted, and not started yet
    bool are_calls_quick_ = false;

    /// Separate, because `on_ended_` wakes the strand, which needs `mutex_` at once.
    std::mutex notification_mutex_;
    std::function<void()> on_ended_;
};

} // namespace taskwire::detail
