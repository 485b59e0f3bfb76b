#pragma once

#include <atomic>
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
#include <taskwire/proto/ring.hpp>

namespace taskwire::detail {

/// Passes the calls of a handler from the strand to the handler's executor, and back.
///
/// A *job* on that executor takes the oldest queued call. Waking a thread costs more than a quick
/// handler, so while calls are quick, one job makes several. Another job is then waiting in the
/// executor, so that a free thread takes over if a call turns out to be slow.
///
/// A call that succeeds goes on with the next delivery of the *lookahead*, if that is in use, and
/// leaves its own for the strand to acknowledge. So its thread does not wait for the strand.
/// *Lifetimes*: its jobs keep it alive, also beyond the connection's io_context.
/// *Thread safety*: the public functions only on the strand.
class call_queue : public std::enable_shared_from_this<call_queue> {
  public:
    /// Between `push` and `take_ended` it belongs to the handler's thread.
    struct call {
        std::vector<delivery> batch; ///< empty if its last delivery is among the finished ones
        response answer;
        std::exception_ptr thrown;
        bool has_started = false;
        bool has_gone_on = false; ///< with a delivery of the lookahead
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
    /// ended or a delivery is finished, once until the next `take_ended`.
    call_queue(const any_handler& handler, std::size_t count, std::function<void()> on_ended);

    call& at(std::size_t number) { return calls_[number]; }
    /// Queues a call. `start_jobs` must follow.
    void push(std::size_t number);
    void start_jobs();
    /// Ends the calls that have not started, unless they may.
    void withdraw_unless(const std::function<bool(delivery_id)>& may_start);
    /// Cancels a call if it is a running coroutine.
    void cancel(std::size_t number);
    /// Sets `numbers` to the calls that have ended, and appends the finished deliveries.
    void take_ended(std::vector<std::size_t>& numbers, std::vector<delivery>& finished);
    void take_finished(std::vector<delivery>& finished);
    /// Empty unless the call is running.
    std::optional<caller> caller_of(std::size_t number);

    /// For a handler that is a function of one delivery, and does not reply. No call goes on while
    /// the flag is set.
    void use_lookahead(const std::atomic<bool>& is_end_requested);
    std::size_t lookahead_size();
    /// Moves the deliveries, and leaves the vector empty.
    void extend_lookahead(std::vector<delivery>& deliveries);
    std::vector<delivery> take_lookahead();

    /// No further call starts, and nothing that it was given is referred to any more.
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
    bool go_on(call& ended);
    void notify(std::unique_lock<std::mutex> lock);

    std::vector<call> calls_;

    std::mutex mutex_;
    const any_handler* handler_;
    std::deque<std::size_t> queued_;
    std::vector<std::optional<caller>> callers_;     ///< by number
    std::vector<const cancellation*> cancellations_; ///< by number; the jobs own them
    std::vector<std::size_t> ended_;
    const std::atomic<bool>* is_end_requested_ = nullptr; ///< null without a lookahead
    proto::ring<delivery> lookahead_;
    std::vector<delivery> finished_;
    bool is_notified_ = false;
    std::size_t waiting_job_count_ = 0; ///< posted, and not started yet
    bool are_calls_quick_ = false;

    /// Separate, because `on_ended_` wakes the strand, which needs `mutex_` at once.
    std::mutex notification_mutex_;
    std::function<void()> on_ended_;
};

} // namespace taskwire::detail
