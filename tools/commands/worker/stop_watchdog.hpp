#pragma once

#include <commands/worker/stop_timer.hpp>

#include <pthread.h>

#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <utility>

namespace taskwire::tools::worker {

/// The last resort of a stop: a thread that exits the process with status 75 when the stop is
/// overdue. It sees signals and --max-time by itself, so it works while the event loop is blocked.
/// The guard process then kills the commands, and the broker requeues their tasks.
/// *Lifetimes*: at most one per process.
/// *Thread safety*: call it from one thread.
class stop_watchdog {
  public:
    /// `message` returns the text for stderr; it is called on the watchdog's thread.
    stop_watchdog(const stop_limits& limits, std::function<std::string()> message)
        : limits_(limits), message_(std::move(message)) {}
    stop_watchdog(const stop_watchdog&) = delete;
    stop_watchdog& operator=(const stop_watchdog&) = delete;
    ~stop_watchdog();

    /// Call it once the handlers for INT, TERM and HUP are installed; they keep working.
    /// *Errors*: throws std::system_error if the thread cannot be started.
    void start();

    void on_command_start() { ++running_commands_; }
    void on_command_end() { --running_commands_; }
    void on_stdout_written(std::uint64_t total_bytes) { stdout_bytes_ = total_bytes; }
    void on_confirm() { ++confirm_count_; }
    /// Call it when the worker stops and terminates its commands, as after a second signal.
    void on_abort();

  private:
    using clock = std::chrono::steady_clock;

    void watch() const;
    [[noreturn]] void exit_process() const;

    stop_limits limits_;
    std::function<std::string()> message_;
    clock::time_point max_time_at_ = clock::time_point::max();
    pthread_t thread_{};
    bool is_started_ = false;
    std::atomic<bool> is_cancelled_ = false;
    std::atomic<bool> is_aborted_ = false;
    std::atomic<std::size_t> running_commands_ = 0;
    std::atomic<std::uint64_t> stdout_bytes_ = 0;
    std::atomic<std::uint64_t> confirm_count_ = 0;
};

} // namespace taskwire::tools::worker
