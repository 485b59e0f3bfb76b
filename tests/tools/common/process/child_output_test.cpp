#include "child_run.hpp"
#include "tools/support/temporary_folder.hpp"

#include <common/process/descendants.hpp>

#include <doctest/doctest.h>

#include <sys/stat.h>
#include <sys/wait.h>

#include <csignal>
#include <fcntl.h>
#include <memory>
#include <unistd.h>

using namespace taskwire::tools;
using namespace taskwire::tools::test;
using std::chrono::milliseconds;
using std::chrono::seconds;
using clock_type = std::chrono::steady_clock;

TEST_CASE("both streams, byte for byte") {
    const auto found = run(shell("printf 'a\\nb'; printf 'e1\\ne2' >&2; printf 'c\\n\\nlast'"));
    CHECK(found.out == "a\nbc\n\nlast");
    CHECK(found.err == "e1\ne2");
}

TEST_CASE("much output") {
    const auto found = run(shell("seq 1 300000; head -c 200000 /dev/zero | tr '\\0' x >&2"));
    CHECK(found.out.size() == 1'988'895);
    CHECK(found.out.ends_with("299999\n300000\n"));
    CHECK(found.err == std::string(200'000, 'x'));
    CHECK(found.result.stderr_tail == std::string(4096, 'x'));
}

TEST_CASE("the tail and the last line of stderr") {
    const auto found = run(shell("seq 10000 12000 >&2; echo 'no such user' >&2; echo >&2")).result;
    CHECK(found.stderr_tail.size() == 4096);
    CHECK(found.stderr_tail.ends_with("11999\n12000\nno such user\n\n"));
    CHECK(found.stderr_last_line == "no such user");
    CHECK(run(shell("echo out")).result.stderr_last_line == "");
}

TEST_CASE("without a sink the output is thrown away but for the tail") {
    asio::io_context context;
    child_result result;
    const child running =
        child::start(context.get_executor(), shell("seq 1 100000; echo oops >&2; exit 4"),
                     [&](const child_result& found) { result = found; });
    CHECK(running.running());
    context.run();
    CHECK_FALSE(running.running());
    CHECK(result.exit_code == 4);
    CHECK(result.stderr_tail == "oops\n");
}

TEST_CASE("a descendant that holds the pipe is not waited for, nor killed") {
    child_spec spec = shell("sleep 60 & echo $!");
    spec.pipe_grace = milliseconds(100);
    const auto begin = clock_type::now();
    const auto found = run(spec);
    CHECK(clock_type::now() - begin < seconds(20));
    CHECK(found.result.how == ending::exited);
    CHECK(found.result.output_abandoned);
    const pid_t descendant = std::stoi(found.out);
    CHECK(::kill(descendant, 0) == 0);
    ::kill(descendant, SIGKILL);
}

TEST_CASE("what a child wrote is read to its end, though a descendant holds the pipe") {
    // The pipe holds more than one read takes.
    child_spec spec = command({"/usr/bin/python3", "-c", R"(
import fcntl, subprocess
fcntl.fcntl(1, fcntl.F_SETPIPE_SZ, 1 << 20)
holder = subprocess.Popen(["sleep", "60"])
print(holder.pid, "x" * 500_000, sep="\n"))"});
    spec.pipe_grace = milliseconds(0);
    std::string found;
    spec.sink = [&found](output_stream, std::string_view line) { found += line; };
    asio::io_context context;
    child_result result;
    const child ended = child::start(context.get_executor(), std::move(spec),
                                     [&result](const child_result& told) { result = told; });
    // Do not read before the child ends.
    siginfo_t info{};
    REQUIRE(::waitid(P_PID, static_cast<id_t>(ended.pid()), &info, WEXITED | WNOWAIT) == 0);
    context.run();
    CHECK(result.output_abandoned);
    CHECK(found.size() - found.find('\n') == 500'002);
    ::kill(std::stoi(found), SIGKILL);
}

TEST_CASE("a child waits while its output may not be read") {
    asio::io_context context;
    std::size_t size = 0;
    int pauses = 0;
    bool is_full = false;
    bool has_ended = false;
    child running;
    child_spec spec = shell("head -c 10000000 /dev/zero");
    spec.sink = [&](output_stream, std::string_view bytes) {
        size += bytes.size();
        is_full = true;
    };
    spec.may_read = [&](output_stream stream) {
        return stream == output_stream::standard_error || !is_full;
    };
    running = child::start(context.get_executor(), std::move(spec),
                           [&](const child_result& found) { has_ended = found.exit_code == 0; });
    while (!has_ended) {
        context.restart();
        context.run_one_for(milliseconds(50));
        if (is_full && context.poll() == 0 && !has_ended) {
            const std::size_t before = size;
            context.run_for(milliseconds(pauses == 0 ? 50 : 0));
            CHECK(size == before);
            ++pauses;
            is_full = false;
            running.read_on();
        }
    }
    CHECK(size == 10'000'000);
    CHECK(pauses > 100); // a pipe holds 64 KiB
}

TEST_CASE("what a child wrote is read after its end, even if it may not be") {
    child_spec spec = shell("echo one; echo two >&2");
    spec.may_read = [](output_stream) { return false; };
    spec.pipe_grace = milliseconds(50);
    const auto found = run(std::move(spec));
    CHECK(found.out == "one\n");
    CHECK(found.err == "two\n");
    CHECK_FALSE(found.result.output_abandoned);
}

TEST_CASE("a process that is left behind may go on writing") {
    const temporary_folder folder;
    const std::string gate = folder.path() + "/gate";
    const std::string proof = folder.path() + "/proof";
    REQUIRE(::mkfifo(gate.c_str(), 0600) == 0);
    const unique_fd writer(::open(gate.c_str(), O_RDWR | O_CLOEXEC));
    asio::io_context context;
    child_spec spec = shell("(read go <" + gate + "; seq 100000 && echo alive >" + proof + ") &");
    spec.pipe_grace = milliseconds(0);
    spec.family = std::make_shared<descendants>(context.get_executor());
    const auto family = spec.family;
    bool is_over = false;
    const child running =
        child::start(context.get_executor(), std::move(spec), [&](const child_result& found) {
            is_over = found.output_abandoned && ::write(writer.get(), "\n", 1) == 1;
        });
    const auto deadline = clock_type::now() + seconds(20);
    while (::access(proof.c_str(), F_OK) != 0 && clock_type::now() < deadline)
        context.run_for(milliseconds(5));
    CHECK(is_over);
    CHECK(::unlink(proof.c_str()) == 0);
    ::unlink(gate.c_str());
    family->stop();
    context.run();
}

TEST_CASE("stop() ends the event loop although a SIGCHLD has just arrived") {
    asio::io_context context;
    descendants family(context.get_executor());
    // One signal completes the waits of both sets, and the newer set's handler runs first.
    asio::signal_set changes(context, SIGCHLD);
    changes.async_wait([&family](const asio::error_code&, int) { family.stop(); });
    REQUIRE(::raise(SIGCHLD) == 0);
    context.run_for(seconds(20));
    CHECK(context.stopped());
}
