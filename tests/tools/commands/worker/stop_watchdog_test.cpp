#include <commands/worker/stop_watchdog.hpp>

#include <common/io/unique_fd.hpp>

#include <doctest/doctest.h>

#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <csignal>
#include <fcntl.h>
#include <functional>
#include <string>

namespace taskwire::tools::worker {

namespace {

using namespace std::chrono_literals;

/// How long a stop may go on without any change; 1 h stands for ever.
std::chrono::seconds time_until_overdue(stop_timer& timer, const stop_progress& progress) {
    timer.advance(0s, progress);
    std::chrono::seconds time{0};
    for (; !timer.is_overdue() && time < 1h; ++time)
        timer.advance(1s, progress);
    return time;
}

struct stuck_process_end {
    int exit_status = -1;
    std::string message;
};

/// Runs `stop` in a process that has a watchdog, and then hangs.
stuck_process_end run_stuck_process(const stop_limits& limits,
                                    const std::function<void(stop_watchdog&)>& stop) {
    std::array<int, 2> ends{};
    REQUIRE(::pipe(ends.data()) == 0);
    const unique_fd reader(ends[0]);
    unique_fd writer(ends[1]);
    const pid_t process = ::fork();
    REQUIRE(process >= 0);
    if (process == 0) {
        ::alarm(30); // if the watchdog fails
        ::dup2(writer.get(), STDERR_FILENO);
        std::signal(SIGTERM, [](int) {});
        stop_watchdog watchdog(limits, [] { return std::string("overdue\n"); });
        watchdog.start();
        stop(watchdog);
        while (true)
            ::pause();
    }
    int status = 0;
    REQUIRE(::waitpid(process, &status, 0) == process);
    writer.reset();
    std::array<char, 64> text{};
    const ssize_t size = ::read(reader.get(), text.data(), text.size());
    REQUIRE(size >= 0);
    return {WIFEXITED(status) ? WEXITSTATUS(status) : -1,
            std::string(text.data(), static_cast<std::size_t>(size))};
}

} // namespace

TEST_SUITE("the stop timer") {
    TEST_CASE("waits for a command without limit if the stop has no deadline") {
        stop_timer timer({.kill_after = 10s});
        CHECK(time_until_overdue(timer, {.signal_count = 1, .running_commands = 1}) == 1h);
        CHECK(time_until_overdue(timer, {.signal_count = 1}) == 60s);
    }

    TEST_CASE("waits as long as stdout is being read if the stop has no deadline") {
        stop_timer timer({});
        for (std::uint64_t bytes = 1; bytes <= 10; ++bytes) {
            timer.advance(50s, {.signal_count = 1, .stdout_bytes = bytes});
            CHECK_FALSE(timer.is_overdue());
        }
        CHECK(time_until_overdue(timer, {.signal_count = 1, .stdout_bytes = 10}) == 60s);
    }

    TEST_CASE("waits as long as the broker confirms results") {
        stop_timer timer({});
        timer.advance(50s, {.signal_count = 1, .confirm_count = 1});
        CHECK(time_until_overdue(timer, {.signal_count = 1, .confirm_count = 1}) == 60s);
    }

    TEST_CASE("waits for --drain-timeout and --kill-after, whether or not a command runs") {
        for (const std::size_t running : {0U, 1U}) {
            stop_timer timer({.drain_timeout = 300s, .kill_after = 10s});
            CHECK(time_until_overdue(timer, {.running_commands = running}) == 370s);
        }
    }

    TEST_CASE("counts --kill-after from the second signal, or from the loss of stdout") {
        for (const stop_progress progress :
             {stop_progress{.signal_count = 2, .running_commands = 1},
              stop_progress{.is_aborted = true, .running_commands = 1}}) {
            stop_timer timer({.drain_timeout = 24h, .kill_after = 10s});
            timer.advance(1h, {.signal_count = 1, .running_commands = 1});
            CHECK(time_until_overdue(timer, progress) == 70s);
        }
    }

    TEST_CASE("waits only a moment after the third signal") {
        stop_timer timer({.kill_after = 1h});
        CHECK(time_until_overdue(timer, {.signal_count = 3, .running_commands = 1}) == 5s);
    }
}

TEST_SUITE("the stop watchdog") {
    TEST_CASE("ends a process that hangs") {
        stop_limits limits{.cleanup_time = 100ms};
        std::function<void(stop_watchdog&)> stop = [](stop_watchdog&) {};
        SUBCASE("after a signal") {
            stop = [](stop_watchdog&) { std::raise(SIGTERM); };
        }
        SUBCASE("after --max-time") {
            limits.max_time = 100ms;
        }
        SUBCASE("after the loss of stdout, although a command runs") {
            stop = [](stop_watchdog& watchdog) {
                watchdog.on_command_start();
                watchdog.on_abort();
            };
        }
        const stuck_process_end end = run_stuck_process(limits, stop);
        CHECK(end.exit_status == 75);
        CHECK(end.message == "overdue\n");
    }

    TEST_CASE("does not wait for a stderr that nobody reads") {
        const auto stop = [](stop_watchdog& watchdog) {
            const int capacity = ::fcntl(STDERR_FILENO, F_GETPIPE_SZ);
            const std::string filling(static_cast<std::size_t>(capacity), 'x');
            if (::write(STDERR_FILENO, filling.data(), filling.size()) == capacity)
                watchdog.on_abort();
        };
        CHECK(run_stuck_process({.cleanup_time = 100ms}, stop).exit_status == 75);
    }

    TEST_CASE(
        "leaves a process alone that waits for a command after one signal and its duplicate") {
        const auto stop = [](stop_watchdog& watchdog) {
            watchdog.on_command_start();
            std::raise(SIGTERM);
            std::raise(SIGTERM);
            ::usleep(500'000); // five times the limit
            ::_exit(0);
        };
        CHECK(run_stuck_process({.cleanup_time = 100ms}, stop).exit_status == 0);
    }
}

} // namespace taskwire::tools::worker
