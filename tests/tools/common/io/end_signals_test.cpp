#include <common/io/end_signals.hpp>

#include <asio/io_context.hpp>
#include <doctest/doctest.h>

#include <sys/wait.h>
#include <unistd.h>

#include <csignal>

namespace taskwire::tools {

TEST_CASE("after release(), a new request ends the process, but a duplicate does not") {
    const pid_t process = ::fork();
    REQUIRE(process >= 0);
    if (process == 0) {
        for (const int number : {SIGTERM, SIGHUP})
            std::signal(number, SIG_DFL);
        asio::io_context io;
        end_signals signals(io.get_executor());
        signals.start([](int /*number*/) {});
        std::raise(SIGTERM);
        signals.release();
        std::raise(SIGTERM);
        ::usleep(300'000); // signals within 250 ms count as one
        std::raise(SIGHUP);
        ::_exit(0);
    }
    int status = 0;
    REQUIRE(::waitpid(process, &status, 0) == process);
    REQUIRE(WIFSIGNALED(status));
    CHECK(WTERMSIG(status) == SIGHUP);
}

} // namespace taskwire::tools
