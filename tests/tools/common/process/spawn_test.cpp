#include <common/process/spawn.hpp>

#include <doctest/doctest.h>

#include <sys/poll.h>
#include <sys/wait.h>

#include <array>
#include <cerrno>
#include <fcntl.h>
#include <unistd.h>
#include <utility>

using namespace taskwire::tools;

TEST_CASE("whether the command could be executed is known when spawn returns") {
    std::array<unique_fd, 4> descriptors;
    for (unique_fd& each : descriptors)
        each = unique_fd(::open("/dev/null", O_RDWR | O_CLOEXEC));
    spawned_process process;
    REQUIRE_FALSE(spawn({"/no/such/program"}, {}, std::move(descriptors), process));
    pollfd told{process.exec_error.get(), POLLIN, 0};
#if defined(__SANITIZE_THREAD__) // it replaces vfork with fork, which does not wait for the exec
    CHECK(::poll(&told, 1, 20'000) == 1);
#else
    CHECK(::poll(&told, 1, 0) == 1);
#endif
    int error = 0;
    CHECK(::read(process.exec_error.get(), &error, sizeof error) == sizeof error);
    CHECK(error == ENOENT);
    CHECK(::waitpid(process.pid, nullptr, 0) == process.pid);
}
