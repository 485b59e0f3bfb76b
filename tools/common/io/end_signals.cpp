#include <common/io/end_signals.hpp>

#include <array>
#include <atomic>
#include <cerrno>
#include <chrono>
#include <csignal>
#include <utility>

namespace taskwire::tools {

namespace {

constexpr std::array end_signal_numbers{SIGINT, SIGTERM, SIGHUP};
constexpr std::chrono::milliseconds duplicate_signal_window{250};

// Shared with the signal handler, which can run on several threads at once.
std::atomic<std::chrono::steady_clock::time_point> duplicates_until;
std::atomic<int> end_requests = 0;
std::atomic<void (*)()> end_request_observer = nullptr;
std::array<std::atomic<void (*)(int)>, NSIG> filtered_handlers{};

void filter_end_signal(int number) {
    const auto now = std::chrono::steady_clock::now();
    auto until = duplicates_until.load();
    if (now < until ||
        !duplicates_until.compare_exchange_strong(until, now + duplicate_signal_window))
        return;
    const int saved_errno = errno;
    ++end_requests;
    if (const auto observer = end_request_observer.load())
        observer();
    const auto handler = filtered_handlers[static_cast<std::size_t>(number)].load();
    if (handler == SIG_DFL) {
        std::signal(number, SIG_DFL);
        std::raise(number);
    } else {
        handler(number);
    }
    errno = saved_errno;
}

/// Installs the duplicate filter in front of each signal's current handler. The filter runs in the
/// signal handler, because a busy event loop could not measure the time between two signals.
void install_end_signal_filter() {
    for (const int number : end_signal_numbers) {
        struct sigaction action{};
        ::sigaction(number, nullptr, &action);
        if (action.sa_handler == SIG_IGN || action.sa_handler == filter_end_signal)
            continue;
        if (action.sa_handler == SIG_DFL)
            action.sa_flags = SA_RESTART;
        filtered_handlers[static_cast<std::size_t>(number)] = action.sa_handler;
        action.sa_handler = filter_end_signal;
        ::sigaction(number, &action, nullptr);
    }
}

} // namespace

int end_request_count() {
    return end_requests;
}

void observe_end_requests(void (*observer)()) {
    end_request_observer = observer;
    install_end_signal_filter();
}

void end_signals::start(std::function<void(int)> tell) {
    for (const int number : end_signal_numbers) {
        struct sigaction now{};
        if (::sigaction(number, nullptr, &now) == 0 && now.sa_handler != SIG_IGN)
            set_.add(number);
    }
    install_end_signal_filter();
    await(std::move(tell));
}

/// Asio restores the default actions here. Signals are blocked until the filter is installed again,
/// because a duplicate signal would otherwise kill the process.
void end_signals::release() {
    sigset_t all;
    sigset_t before;
    ::sigfillset(&all);
    ::pthread_sigmask(SIG_BLOCK, &all, &before);
    asio::error_code ignored;
    set_.clear(ignored);
    install_end_signal_filter();
    ::pthread_sigmask(SIG_SETMASK, &before, nullptr);
}

void end_signals::await(std::function<void(int)> tell) {
    set_.async_wait([this, tell = std::move(tell)](std::error_code stopped, int number) {
        if (stopped || is_stopped_)
            return;
        ++count_;
        await(tell);
        tell(number);
    });
}

} // namespace taskwire::tools
