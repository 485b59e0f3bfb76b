#include <commands/worker/stop_watchdog.hpp>

#include <common/cli/exit_code.hpp>
#include <common/io/descriptor.hpp>
#include <common/io/end_signals.hpp>

#include <poll.h>
#include <semaphore.h>
#include <unistd.h>

#include <cerrno>
#include <ctime>
#include <system_error>

namespace taskwire::tools::worker {

namespace {

constexpr std::chrono::milliseconds watchdog_tick{100};
constexpr int stderr_wait_ms = 1'000;
constexpr unsigned exit_alarm_s = 3;

// Shared with the signal handler.
sem_t watchdog_wakeup;

/// Returns false if the thread was woken before `deadline`.
bool sleep_until(std::chrono::steady_clock::time_point deadline) {
    const auto seconds = std::chrono::floor<std::chrono::seconds>(deadline.time_since_epoch());
    timespec wake_time{};
    wake_time.tv_sec = seconds.count();
    wake_time.tv_nsec = std::chrono::nanoseconds{deadline.time_since_epoch() - seconds}.count();
    return ::sem_clockwait(&watchdog_wakeup, CLOCK_MONOTONIC, &wake_time) != 0 &&
           errno == ETIMEDOUT;
}

} // namespace

stop_watchdog::~stop_watchdog() {
    if (!is_started_)
        return;
    is_cancelled_ = true;
    ::sem_post(&watchdog_wakeup);
    ::pthread_join(thread_, nullptr);
}

/// Uses pthread_create, because with std::thread, malloc would set up another arena at every start
/// of the worker.
void stop_watchdog::start() {
    ::sem_init(&watchdog_wakeup, 0, 0);
    observe_end_requests([] { ::sem_post(&watchdog_wakeup); });
    if (limits_.max_time)
        max_time_at_ = clock::now() + *limits_.max_time;
    const auto run = [](void* self) -> void* {
        static_cast<const stop_watchdog*>(self)->watch();
        return nullptr;
    };
    if (const int failure = ::pthread_create(&thread_, nullptr, run, this))
        throw std::system_error(failure, std::generic_category(), "cannot start a thread");
    is_started_ = true;
}

void stop_watchdog::on_abort() {
    is_aborted_ = true;
    ::sem_post(&watchdog_wakeup);
}

/// The thread's main loop. It counts ticks instead of reading the clock, so that time during which
/// the worker was suspended does not count towards the stop's deadline.
void stop_watchdog::watch() const {
    while (!is_cancelled_ && !is_aborted_ && end_request_count() == 0 &&
           clock::now() < max_time_at_)
        sleep_until(max_time_at_);
    stop_timer timer(limits_);
    while (!is_cancelled_) {
        if (timer.is_overdue())
            exit_process();
        if (sleep_until(clock::now() + watchdog_tick))
            timer.advance(watchdog_tick, {end_request_count(), is_aborted_, running_commands_,
                                          stdout_bytes_, confirm_count_});
    }
}

void stop_watchdog::exit_process() const {
    ::alarm(exit_alarm_s); // in case the write blocks: poll() cannot predict that for a file
    pollfd log{.fd = STDERR_FILENO, .events = POLLOUT, .revents = 0};
    if (::poll(&log, 1, stderr_wait_ms) > 0)
        write_all(STDERR_FILENO, message_());
    ::_exit(to_int(exit_code::temporary));
}

} // namespace taskwire::tools::worker
