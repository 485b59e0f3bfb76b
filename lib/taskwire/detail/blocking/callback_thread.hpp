#pragma once

#include <atomic>
#include <chrono>
#include <condition_variable>
#include <cstddef>
#include <deque>
#include <exception>
#include <functional>
#include <mutex>
#include <thread>

#include <taskwire/detail/async/callback.hpp>
#include <taskwire/types.hpp>

namespace taskwire::detail {

/// Runs the program's callbacks for a blocking client, one at a time and in order.
///
/// *Thread safety*: `start` and `finish` once each; all else from any thread.
class callback_thread {
  public:
    /// Gets a job's exception, or null.
    using after_job = std::function<void(const std::exception_ptr&)>;

    /// How long `catch_up` waits for a backlog of jobs, counted from the backlog's first job.
    static constexpr std::chrono::milliseconds catch_up_max{20};
    /// With more jobs waiting, the oldest notification is dropped.
    static constexpr std::size_t backlog_max = 10'000;

    /// `after` runs on the thread when a job has returned, thrown or called `std::exit`. It must
    /// own this object, since `finish` may leave the thread running.
    void start(after_job after);
    /// Queues a job. After `finish` it is destroyed uncalled.
    void post(callback<> job) { add({std::move(job), false}); }
    /// Queues a job that the client does not depend on.
    void post_notification(callback<> job) { add({std::move(job), true}); }

    /// Is the caller inside a job? False once that job has called `std::exit`.
    bool is_current() const;
    /// Waits briefly for the queued jobs, so that a quick callback has run before the call that
    /// caused it returns.
    void catch_up() {
        if (is_busy_.load(std::memory_order_acquire)) [[unlikely]]
            wait_briefly();
    }
    /// Runs the queued jobs until the deadline and drops the rest. Unless `may_abandon` is set, it
    /// then waits for a job that is still running.
    void finish(time_point deadline, bool may_abandon);

  private:
    struct entry {
        callback<> job;
        bool is_notification = false;
    };
    struct exit_detector;

    void add(entry added);
    void run(const after_job& after);
    void wait_briefly();
    bool is_idle() const { return !is_busy_ || is_exiting_; }

    std::mutex mutex_;
    std::condition_variable changed_;
    std::deque<entry> jobs_;
    std::atomic<bool> is_busy_ = false; ///< a job is queued or running
    time_point busy_since_{};
    bool is_running_ = false;
    bool is_finished_ = false;
    bool is_exiting_ = false; ///< a job has called `std::exit`, and never returns
    std::thread thread_;
};

} // namespace taskwire::detail
