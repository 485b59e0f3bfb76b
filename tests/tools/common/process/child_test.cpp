#include "child_run.hpp"
#include "tools/support/temporary_folder.hpp"

#include <asio/posix/stream_descriptor.hpp>
#include <doctest/doctest.h>

#include <linux/filter.h>
#include <linux/seccomp.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/syscall.h>

#include <array>
#include <cerrno>
#include <csignal>
#include <cstddef>
#include <fcntl.h>
#include <iterator>
#include <thread>
#include <unistd.h>

using namespace std::string_literals;
using namespace taskwire::tools;
using namespace taskwire::tools::test;

namespace {

std::string varied_bytes(std::size_t size) {
    std::string bytes(size, '\0');
    unsigned state = 1;
    for (char& byte : bytes) {
        state = state * 1'664'525U + 1'013'904'223U;
        byte = static_cast<char>(state >> 24U);
    }
    return bytes;
}

} // namespace

TEST_CASE("exit codes") {
    for (const int code : {0, 1, 3, 75, 126, 127, 255}) {
        const auto found = run(shell("exit " + std::to_string(code))).result;
        CHECK(found.how == ending::exited);
        CHECK(found.exit_code == code);
        CHECK(found.signal == 0);
        CHECK(found.error == 0);
        CHECK_FALSE(found.output_abandoned);
    }
}

TEST_CASE("a signal") {
    const auto found = run(shell("kill -USR1 $$")).result;
    CHECK(found.how == ending::signaled);
    CHECK(found.signal == SIGUSR1);
    CHECK(found.exit_code == 0);
}

TEST_CASE("a command that cannot be executed is not an exit status") {
    temporary_folder folder;
    const std::string plain = folder.file("plain", "#!/bin/sh\n", 0644);
    const std::string wrong = folder.file("wrong", "#!/no/such/interpreter\n", 0755);
    const std::pair<std::vector<std::string>, int> cases[] = {
        {{"no-such-program-at-all"}, ENOENT},
        {{"/no/such/program"}, ENOENT},
        {{plain + "/below"}, ENOTDIR},
        {{wrong}, ENOENT},
        {{plain}, EACCES},
        {{"/"}, EACCES},
        {{""}, ENOENT},
        {{}, ENOENT},
        {{"true", std::string(200'000, 'x')}, E2BIG},
    };
    for (const auto& [argv, error] : cases) {
        const auto found = run(command(argv)).result;
        CHECK(found.how == ending::could_not_execute);
        CHECK(found.error == error);
        CHECK(found.failed_call == "exec");
        CHECK(is_program_missing(found.error) == (error != E2BIG));
    }
}

TEST_CASE("the command is searched for in the PATH that it gets") {
    temporary_folder folder;
    temporary_folder other;
    folder.file("tool", "#!/bin/sh\necho found $1\n", 0755);
    other.file("tool", "#!/bin/sh\necho found $1\n", 0644);
    child_spec spec = command({"tool", "it"});
    spec.environment = {"PATH=/nowhere:" + other.path() + ":" + folder.path()};
    CHECK(run(spec).out == "found it\n");
    spec.environment = {"PATH=/nowhere:" + other.path()};
    CHECK(run(spec).result.error == EACCES);
    spec.environment = {};
    spec.argv = {"echo", "default path"};
    CHECK(run(spec).out == "default path\n");
}

TEST_CASE("a script without a #! line is run by the shell, as execvp does") {
    temporary_folder folder;
    const std::string script = folder.file("script", "echo \"$1-$2\"\n", 0755);
    CHECK(run(command({script, "a b", "c"})).out == "a b-c\n");
}

TEST_CASE("arguments reach the command without a shell") {
    const auto found = run(command({"printf", "[%s]", "a b", "$HOME", "", "`x`", "*", "'\"\n"}));
    CHECK(found.out == "[a b][$HOME][][`x`][*]['\"\n]");
}

TEST_CASE("the body is on stdin, byte for byte") {
    for (const std::string& body :
         {""s, "one line\n"s, "a\0b\n\xff"s, varied_bytes(1U << 20U), varied_bytes(16U << 20U)}) {
        child_spec spec = command({"cat"});
        spec.body = body;
        CHECK((run(spec).out == body)); // in brackets, so that a failure does not print 16 MiB
    }
}

TEST_CASE("the body can be sought, reopened, ignored and not be changed") {
    child_spec spec = shell("head -c 3 >/dev/null; cat; cat /proc/self/fd/0; "
                            "printf x 2>/dev/null >&0 || echo sealed");
    spec.body = "abcdef";
    CHECK(run(spec).out == "defabcdefsealed\n");
    const std::string large(16U << 20U, 'x');
    spec = command({"true"});
    spec.body = large;
    CHECK(run(spec).result.exit_code == 0);
}

TEST_CASE("metadata is on descriptor 3") {
    child_spec spec = shell("cat <&3; cat");
    spec.metadata = R"({"id":"42"})";
    spec.body = "|body";
    CHECK(run(spec).out == R"({"id":"42"}|body)");
}

TEST_CASE("the environment is what is given and no more") {
    child_spec spec = command({"/usr/bin/env"});
    spec.environment = {"B=2", "A=x y", "EMPTY="};
    CHECK(run(spec).out == "B=2\nA=x y\nEMPTY=\n");
}

TEST_CASE("the child leads its own session, without a terminal") {
    std::string pid;
    const auto found = run(
        command({"cut", "-d", " ", "-f", "1,5-7", "/proc/self/stat"}),
        [&](const child& running, output_stream, auto) { pid = std::to_string(running.pid()); });
    CHECK(found.out == pid + " " + pid + " " + pid + " 0\n");
}

TEST_CASE("ignored and blocked signals are not inherited") {
    sigset_t set;
    sigset_t before;
    ::sigemptyset(&set);
    ::sigaddset(&set, SIGTERM);
    ::sigaddset(&set, SIGUSR2);
    ::pthread_sigmask(SIG_BLOCK, &set, &before);
    auto* const old_pipe = ::signal(SIGPIPE, SIG_IGN);
    auto* const old_child = ::signal(SIGCHLD, SIG_IGN);
    auto* const old_hup = ::signal(SIGHUP, SIG_IGN);
    const auto found = run(command({"grep", "-E", "^Sig(Blk|Ign)", "/proc/self/status"}));
    ::signal(SIGPIPE, old_pipe);
    ::signal(SIGCHLD, old_child);
    ::signal(SIGHUP, old_hup);
    sigset_t after;
    ::pthread_sigmask(SIG_SETMASK, &before, &after);
    CHECK(::sigismember(&after, SIGTERM) == 1);
    CHECK(::sigismember(&after, SIGINT) == ::sigismember(&before, SIGINT));
    CHECK(found.out == "SigBlk:\t0000000000000000\nSigIgn:\t0000000000000000\n");
    CHECK(found.result.how == ending::exited);
}

TEST_CASE("no other descriptor is inherited, wherever ours lie") {
    int ends[2];
    REQUIRE(::pipe(ends) == 0); // without CLOEXEC
    const int far = ::fcntl(ends[0], F_DUPFD, 200);
    REQUIRE(far >= 200);
    // ls itself opens the folder as 4.
    CHECK(run(command({"ls", "/proc/self/fd"})).out == "0\n1\n2\n3\n4\n");
    // With 0 to 2 closed, the child's descriptors open in each other's places.
    std::array<int, 3> saved{};
    for (int i = 0; i < 3; ++i) {
        saved[static_cast<std::size_t>(i)] = ::fcntl(i, F_DUPFD_CLOEXEC, 300);
        ::close(i);
    }
    child_spec spec = shell("cat; cat <&3; echo err >&2; exit 5");
    spec.body = "body ";
    spec.metadata = "metadata";
    const auto found = run(spec);
    for (int i = 0; i < 3; ++i) {
        ::dup2(saved[static_cast<std::size_t>(i)], i);
        ::close(saved[static_cast<std::size_t>(i)]);
    }
    CHECK(found.out == "body metadata");
    CHECK(found.err == "err\n");
    CHECK(found.result.exit_code == 5);
    for (const int descriptor : {ends[0], ends[1], far})
        ::close(descriptor);
}

TEST_CASE("what we are short of is told apart from the command's fault") {
    rlimit before{};
    REQUIRE(::getrlimit(RLIMIT_NOFILE, &before) == 0);
    asio::io_context context;
    const asio::posix::stream_descriptor opens_the_reactor(context);
    std::vector<child_result> results;
    rlimit none = before;
    none.rlim_cur = 1;
    REQUIRE(::setrlimit(RLIMIT_NOFILE, &none) == 0);
    const child running =
        child::start(context.get_executor(), command({"true"}),
                     [&](const child_result& found) { results.push_back(found); });
    CHECK(results.empty()); // never from within start()
    context.run();
    ::setrlimit(RLIMIT_NOFILE, &before);
    REQUIRE(results.size() == 1);
    CHECK(results[0].how == ending::could_not_start);
    CHECK(results[0].error == EMFILE);
    CHECK(results[0].failed_call == "memfd_create");
    CHECK(running.pid() == 0);
    CHECK_FALSE(running.running());
}

TEST_CASE("what has run is no failure to start, whatever descriptor was the last") {
    rlimit before{};
    REQUIRE(::getrlimit(RLIMIT_NOFILE, &before) == 0);
    asio::io_context context;
    const asio::posix::stream_descriptor opens_the_reactor(context);
    const int first_free = ::dup(0);
    ::close(first_free);
    bool has_run = false;
    for (rlim_t more = 1; !has_run; ++more) {
        CAPTURE(more);
        std::vector<child_result> results;
        const rlimit few{static_cast<rlim_t>(first_free) + more, before.rlim_max};
        REQUIRE(::setrlimit(RLIMIT_NOFILE, &few) == 0);
        const child running =
            child::start(context.get_executor(), shell("exit 3"),
                         [&](const child_result& found) { results.push_back(found); });
        const bool has_begun = running.pid() > 0;
        context.run();
        context.restart();
        ::setrlimit(RLIMIT_NOFILE, &before);
        REQUIRE(results.size() == 1);
        has_run = results[0].how == ending::exited;
        CHECK(has_begun == has_run);
        CHECK(results[0].exit_code == (has_run ? 3 : 0));
        CHECK(results[0].failed_call != "pidfd_open");
        REQUIRE(more < 20);
    }
}

TEST_CASE("a command runs to its end where pidfd_open and memfd_create are forbidden") {
    const auto forbid = [] {
        constexpr unsigned refusal = SECCOMP_RET_ERRNO | EPERM;
        sock_filter rules[] = {
            BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(seccomp_data, nr)),
            BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_pidfd_open, 1, 0),
            BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_memfd_create, 0, 1),
            BPF_STMT(BPF_RET | BPF_K, refusal),
            BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW),
        };
        const sock_fprog program{std::size(rules), rules};
        return ::prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) == 0 &&
               ::prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, &program) == 0;
    };
    run_record ended;
    run_record late;
    std::thread([&] { // whom alone the rules bind
        REQUIRE(forbid());
        child_spec reader = shell("cat; cat <&3; exit 3");
        reader.body = "body, ";
        reader.metadata = "metadata";
        ended = run(std::move(reader));
        child_spec slow = command({"sleep", "60"});
        slow.timeout = std::chrono::milliseconds(50);
        late = run(std::move(slow));
    })
        .join();
    CHECK(ended.result.how == ending::exited);
    CHECK(ended.result.exit_code == 3);
    CHECK(ended.out == "body, metadata");
    CHECK(late.result.how == ending::timed_out);
    CHECK(late.result.signal == SIGTERM);
}

TEST_CASE("wall time") {
    const auto found = run(shell("sleep 0.2")).result;
    CHECK(found.wall_time >= std::chrono::milliseconds(200));
    CHECK(found.wall_time < std::chrono::seconds(20));
}
