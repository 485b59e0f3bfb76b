#include <taskwire/detail/loop/client_thread.hpp>

#include <asio/executor_work_guard.hpp>

#include <taskwire/detail/async/own_handler_cache.hpp>
#include <taskwire/detail/async/process.hpp>

namespace taskwire::detail {

void client_thread::start(std::shared_ptr<void> owner) {
    const signals_blocked blocked_signals;
    thread_ = std::thread{[this, owner = std::move(owner)] {
        run();
        io_.shutdown();
        const std::lock_guard locked{mutex_};
        has_ended_ = true;
        ended_.notify_all();
    }};
}

void client_thread::run() {
    const auto work = asio::make_work_guard(io_.get_executor());
    while (!io_.stopped()) {
        try {
            io_.run_one();
        } catch (...) {
            forward_exception();
        }
        loop.wake();
    }
}

/// Passes an exception such as `std::bad_alloc` to the program: `dispatch` rethrows it.
void client_thread::forward_exception() {
    loop.post([thrown = std::current_exception()] { std::rethrow_exception(thrown); });
}

void client_thread::post(callback<> command) {
    {
        const std::lock_guard locked{mutex_};
        commands_.push_back(std::move(command));
        if (commands_.size() > 1)
            return;
    }
    const own_handler_cache cache;
    post_to(strand_, [this] { run_commands(); });
}

duration client_thread::post_and_wait(callback<> command) {
    const auto start = now();
    std::unique_lock locked{mutex_};
    has_waiting_caller_ = thread_.joinable() && thread_.get_id() != std::this_thread::get_id();
    locked.unlock();
    post(std::move(command));
    locked.lock();
    ended_.wait(locked, [this] { return !has_waiting_caller_ || has_ended_; });
    return now() - start;
}

void client_thread::resume_caller() {
    const std::lock_guard locked{mutex_};
    has_waiting_caller_ = false;
    ended_.notify_all();
}

void client_thread::run_commands() {
    {
        const std::lock_guard locked{mutex_};
        running_commands_.swap(commands_);
    }
    for (auto& command : running_commands_) {
        try {
            command.call_in_place();
        } catch (...) {
            forward_exception();
        }
    }
    running_commands_.clear();
}

void client_thread::join(time_point deadline) {
    constexpr std::chrono::milliseconds stop_time{200};
    const auto has_ended = [this] { return has_ended_; };
    std::unique_lock locked{mutex_};
    auto thread = std::move(thread_);
    if (!thread.joinable())
        return;
    if (!ended_.wait_until(locked, deadline - stop_time, has_ended))
        stop();
    if (!ended_.wait_for(locked, stop_time, has_ended))
        return thread.detach();
    locked.unlock();
    thread.join();
}

} // namespace taskwire::detail
