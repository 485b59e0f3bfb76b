#include <taskwire/detail/blocking/callback_thread.hpp>

#include <algorithm>

#include <taskwire/detail/async/process.hpp>

namespace taskwire::detail {
namespace {

/// The `callback_thread` whose job the current thread is running, if any.
struct running_job {
    callback_thread* thread = nullptr;
    const callback_thread::after_job* after = nullptr;
};
constinit thread_local running_job current_job;

} // namespace

/// Detects that a job has called `std::exit`, which destroys the calling thread's thread-local
/// objects before any static object, such as a global client.
struct callback_thread::exit_detector {
    ~exit_detector() {
        const auto [thread, after] = std::exchange(current_job, {});
        if (thread == nullptr)
            return;
        (*after)(nullptr);
        const std::lock_guard locked{thread->mutex_};
        thread->is_exiting_ = true;
        thread->changed_.notify_all();
    }
};

void callback_thread::start(after_job after) {
    const signals_blocked blocked_signals;
    thread_ = std::thread{[this, after = std::move(after)] { run(after); }};
}

bool callback_thread::is_current() const {
    return current_job.thread == this;
}

void callback_thread::add(entry added) {
    callback<> dropped; // outlives the lock: destroying a job may post another
    const std::lock_guard locked{mutex_};
    if (is_finished_)
        return;
    if (jobs_.size() >= backlog_max)
        if (const auto oldest = std::ranges::find_if(jobs_, &entry::is_notification);
            oldest != jobs_.end()) {
            dropped = std::move(oldest->job);
            jobs_.erase(oldest);
        }
    jobs_.push_back(std::move(added));
    if (!is_busy_.exchange(true))
        busy_since_ = std::chrono::steady_clock::now();
    changed_.notify_all();
}

void callback_thread::run(const after_job& after) {
    [[maybe_unused]] thread_local const exit_detector detector;
    std::unique_lock locked{mutex_};
    while (true) {
        changed_.wait(locked, [this] { return is_finished_ || !jobs_.empty(); });
        if (is_finished_)
            return;
        auto job = std::move(jobs_.front().job);
        jobs_.pop_front();
        is_running_ = true;
        locked.unlock();

        std::exception_ptr thrown;
        current_job = {this, &after};
        try {
            job();
        } catch (...) {
            thrown = std::current_exception();
        }
        current_job = {};
        after(std::exchange(thrown, nullptr));

        locked.lock();
        is_running_ = false;
        is_busy_ = !jobs_.empty();
        changed_.notify_all();
    }
}

void callback_thread::wait_briefly() {
    std::unique_lock locked{mutex_};
    const auto deadline = busy_since_ + catch_up_max;
    if (std::chrono::steady_clock::now() < deadline)
        changed_.wait_until(locked, deadline, [this] { return is_idle(); });
}

void callback_thread::finish(time_point deadline, bool may_abandon) {
    if (!thread_.joinable())
        return;
    const bool is_own_thread = thread_.get_id() == std::this_thread::get_id();
    std::deque<entry> dropped; // outlives the lock
    std::unique_lock locked{mutex_};
    if (!is_own_thread) {
        const auto instant = std::chrono::steady_clock::now();
        changed_.wait_until(locked, std::max(deadline, instant + catch_up_max),
                            [this] { return is_idle(); });
    }
    is_finished_ = true;
    dropped.swap(jobs_);
    changed_.notify_all();
    // A running callback may use variables that the caller is about to destroy.
    if (!is_own_thread && !may_abandon)
        changed_.wait(locked, [this] { return !is_running_ || is_exiting_; });
    const bool has_ended = !is_running_;
    locked.unlock();
    if (has_ended)
        thread_.join();
    else
        thread_.detach();
}

} // namespace taskwire::detail
