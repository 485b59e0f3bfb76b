#include <common/cli/program.hpp>

#include <common/cli/usage_error.hpp>

#include <doctest/doctest.h>

#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <string>
#include <vector>

using taskwire::tools::invocation;
using taskwire::tools::run_program;

namespace {

/// How many of the descriptors 0 to 2 are /dev/null.
int count_null_devices(const invocation& /*call*/) {
    struct stat null{};
    ::stat("/dev/null", &null);
    int count = 0;
    for (int descriptor = 0; descriptor < 3; ++descriptor) {
        struct stat found{};
        count += ::fstat(descriptor, &found) == 0 && found.st_rdev == null.st_rdev ? 1 : 0;
    }
    return count;
}

int fail(const invocation& call) {
    throw taskwire::tools::usage_error("wrong", {call.arguments.front(), {"--", "-q"}});
}

/// What a tool prints on stderr when it is run with these arguments, of which the first is wrong.
std::string complaint(std::vector<std::string> arguments) {
    int ends[2];
    REQUIRE(::pipe(ends) == 0);
    const pid_t pid = ::fork();
    REQUIRE(pid >= 0);
    if (pid == 0) {
        ::dup2(ends[1], STDERR_FILENO);
        std::vector<char*> pointers;
        pointers.reserve(arguments.size());
        for (std::string& each : arguments)
            pointers.push_back(each.data());
        ::_exit(run_program("tool", pointers, fail));
    }
    ::close(ends[1]);
    std::string text(1'000, ' ');
    text.resize(
        static_cast<std::size_t>(std::max<ssize_t>(::read(ends[0], text.data(), 1'000), 0)));
    ::close(ends[0]);
    int status = 0;
    REQUIRE(::waitpid(pid, &status, 0) == pid);
    CHECK(WEXITSTATUS(status) == 64);
    return text;
}

} // namespace

TEST_CASE("a corrected command is shown, to be pasted, if it can hold no secret") {
    const std::string no_advice = "tool: wrong\n  see 'tool --help'\n";
    CHECK(complaint({"-q", "body", "a-1.txt"}) == "tool: wrong\n  tool -- -q body a-1.txt\n");
    CHECK(complaint({"-q", "a b"}) == no_advice);
    CHECK(complaint({"-q", "-uamqp://app:secret@host"}) == no_advice);
    CHECK(complaint({"-q", "password=1"}) == no_advice);
    CHECK(complaint({"-q", std::string(200, 'x')}) == no_advice);
}

TEST_CASE("descriptors that are closed at the start are no file of ours") {
    const pid_t pid = ::fork();
    REQUIRE(pid >= 0);
    if (pid == 0) {
        for (int descriptor = 0; descriptor < 3; ++descriptor)
            ::close(descriptor);
        ::_exit(run_program("tool", {}, count_null_devices));
    }
    int status = 0;
    REQUIRE(::waitpid(pid, &status, 0) == pid);
    CHECK(WEXITSTATUS(status) == 3);
}
