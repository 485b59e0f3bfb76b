#include <taskwire/detail/async/process.hpp>

#if !defined(_WIN32)
#include <pthread.h>
#include <unistd.h>
#endif

#include <cerrno>
#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <mutex>
#include <utility>
#include <vector>

#include <taskwire/failure.hpp>
#include <taskwire/printable.hpp>

namespace taskwire::detail {

#if defined(_WIN32)

signals_blocked::signals_blocked() = default;
signals_blocked::~signals_blocked() = default;
cancellation_deferred::cancellation_deferred() = default;
cancellation_deferred::~cancellation_deferred() = default;
void cancellation_deferred::cancellation_point() const {}
void process_mark::watch_forks() {}

long process_id() {
    return 0; // there is no fork
}

#else

signals_blocked::signals_blocked() {
    sigset_t blocked;
    sigfillset(&blocked);
    for (const int fault : {SIGBUS, SIGFPE, SIGILL, SIGSEGV})
        sigdelset(&blocked, fault);
    pthread_sigmask(SIG_BLOCK, &blocked, &before_);
}

signals_blocked::~signals_blocked() {
    pthread_sigmask(SIG_SETMASK, &before_, nullptr);
}

cancellation_deferred::cancellation_deferred() {
    pthread_setcancelstate(PTHREAD_CANCEL_DISABLE, &before_);
}

cancellation_deferred::~cancellation_deferred() {
    int ignored = 0;
    pthread_setcancelstate(before_, &ignored);
}

void cancellation_deferred::cancellation_point() const {
    int ignored = 0;
    pthread_setcancelstate(before_, &ignored);
    pthread_testcancel();
    pthread_setcancelstate(PTHREAD_CANCEL_DISABLE, &ignored);
}

long process_id() {
    return ::getpid();
}

void process_mark::watch_forks() {
    [[maybe_unused]] static const int registered =
        pthread_atfork(nullptr, nullptr, [] { ++fork_depth_; });
}

#endif

unsigned process_mark::fork_depth_ = 0;

void print_to_stderr(std::string_view text) {
    const auto line = "taskwire: " + printable(text) + '\n';
    const signals_blocked blocked_signals;
    if (std::fputs(line.c_str(), stderr) != EOF || errno != EPIPE)
        return;
#if !defined(_WIN32)
    sigset_t pending;
    sigset_t broken_pipe;
    sigemptyset(&broken_pipe);
    sigaddset(&broken_pipe, SIGPIPE);
    if (int number = 0; sigpending(&pending) == 0 && sigismember(&pending, SIGPIPE) == 1)
        sigwait(&broken_pipe, &number);
#endif
}

void throw_unusable_handle(bool is_empty) {
    throw error{failure_with(
        make_error_code(std::errc::invalid_argument),
        is_empty ? "the handle is empty; assign an open one to it first"
                 : "the handle was inherited through fork; open a new client in the child")};
}

namespace {

/// The time for all exit listeners together, apart from their waits for confirms.
constexpr std::chrono::seconds exit_time_max{1};

struct exit_listeners {
    std::mutex mutex;
    std::vector<std::weak_ptr<exit_listener>> all;
};

/// This thread is exiting, and `run_exit_listeners` is no longer registered.
thread_local bool has_run_exit_listeners = false;

void run_exit_listeners() {
    const cancellation_deferred uninterrupted;
    auto& listeners = per_process<exit_listeners>();
    std::unique_lock locked{listeners.mutex};
    const auto all = std::move(listeners.all);
    locked.unlock();
    auto deadline = std::chrono::steady_clock::now() + exit_time_max;
    for (const auto& each : all)
        if (const auto listener = each.lock())
            (*listener)(deadline);
    has_run_exit_listeners = true;
}

} // namespace

void notify_at_exit(std::weak_ptr<exit_listener> listener) {
    [[maybe_unused]] static const int registered = std::atexit(run_exit_listeners);
    // A function that is registered during exit runs as soon as the current static destructor
    // returns.
    if (std::exchange(has_run_exit_listeners, false))
        static_cast<void>(std::atexit(run_exit_listeners));
    auto& listeners = per_process<exit_listeners>();
    const std::lock_guard locked{listeners.mutex};
    std::erase_if(listeners.all, [](const auto& each) { return each.expired(); });
    listeners.all.push_back(std::move(listener));
}

} // namespace taskwire::detail
