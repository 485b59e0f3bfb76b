#include <common/process/spawn.hpp>

#include <common/io/descriptor.hpp>
#include <common/process/command.hpp>
#include <common/process/file_limit.hpp>

#include <sys/prctl.h>
#include <sys/syscall.h>

#include <algorithm>
#include <cerrno>
#include <csignal>
#include <fcntl.h>
#include <span>
#include <unistd.h>

namespace taskwire::tools {

namespace {

constexpr int passed_count = 4;             // descriptors 0 to 3
constexpr int error_target = passed_count;  // where the error pipe goes in the child
constexpr int free_from = error_target + 1; // our own descriptors must be moved up to here first

/// All data that the child needs until exec, when it must not allocate memory.
struct exec_plan {
    std::vector<std::string> paths; // to be tried in turn
    std::vector<char*> path_pointers;
    std::vector<char*> argv;
    std::vector<char*> shell_argv; // /bin/sh, a path, argv from its second on
    std::vector<char*> environment;
    std::array<int, passed_count> descriptors{};
    std::span<const int> signals; // to be reset
    int error_pipe = -1;
    pid_t parent = 0;
};

/// exec takes char* for historical reasons; it does not write through them.
char* writable(const std::string& text) {
    return const_cast<char*>(text.c_str());
}

void fill(exec_plan& plan, const std::vector<std::string>& argv,
          const std::vector<std::string>& environment) {
    static const std::string shell = "/bin/sh";
    plan.paths = paths_of(argv, environment);
    for (const std::string& path : plan.paths)
        plan.path_pointers.push_back(writable(path));
    plan.shell_argv = {writable(shell), nullptr};
    for (const std::string& argument : argv) {
        plan.argv.push_back(writable(argument));
        if (&argument != &argv.front())
            plan.shell_argv.push_back(writable(argument));
    }
    for (const std::string& variable : environment)
        plan.environment.push_back(writable(variable));
    plan.argv.push_back(nullptr);
    plan.shell_argv.push_back(nullptr);
    plan.environment.push_back(nullptr);
}

/// Each costs every command a system call. We never touch the real-time signals, so of them only
/// those count that we have inherited as ignored.
std::vector<int> signals_to_reset() {
    std::vector<int> result;
    for (int number = 1; number < NSIG; ++number) {
        struct sigaction present{};
        const bool is_known = ::sigaction(number, nullptr, &present) == 0; // not glibc's own
        if (is_known && (number < SIGRTMIN || present.sa_handler != SIG_DFL))
            result.push_back(number);
    }
    return result;
}

// From here to exec_child the code runs in the child: only async-signal-safe calls.

bool move_descriptors(const exec_plan& plan) {
    for (int target = 0; target < passed_count; ++target)
        if (::dup2(plan.descriptors[static_cast<std::size_t>(target)], target) < 0)
            return false;
    if (::dup3(plan.error_pipe, error_target, O_CLOEXEC) < 0)
        return false;
    close_descriptors_from(free_from);
    return true;
}

/// Ignored signals and the mask survive exec: such a child could not be terminated.
void reset_signals(const exec_plan& plan) {
    struct sigaction standard{};
    standard.sa_handler = SIG_DFL;
    for (const int number : plan.signals)
        ::sigaction(number, &standard, nullptr); // fails for KILL and STOP: no matter
    sigset_t none;
    ::sigemptyset(&none);
    ::sigprocmask(SIG_SETMASK, &none, nullptr);
}

/// Returns errno; that of a file without permission to execute wins over that of a missing file.
int try_paths(exec_plan& plan) {
    int error = ENOENT;
    for (char* const path : plan.path_pointers) {
        ::execve(path, plan.argv.data(), plan.environment.data());
        if (errno == ENOEXEC) {
            plan.shell_argv[1] = path;
            ::execve(plan.shell_argv[0], plan.shell_argv.data(), plan.environment.data());
            return ENOEXEC;
        }
        const bool is_elsewhere = errno == EACCES || errno == ENOENT || errno == ENOTDIR;
        if (!is_elsewhere || plan.path_pointers.size() == 1)
            return errno;
        error = errno == EACCES ? EACCES : error;
    }
    return error;
}

[[noreturn]] void exec_child(exec_plan& plan) {
    ::setsid();
    ::prctl(PR_SET_PDEATHSIG, SIGKILL);
    // If the parent ended before prctl, the child never gets its SIGKILL.
    if (::getppid() != plan.parent)
        ::_exit(127);
    int error_pipe = plan.error_pipe;
    int error = 0;
    if (move_descriptors(plan)) {
        error_pipe = error_target;
        reset_signals(plan);
        restore_file_limit();
        error = try_paths(plan);
    } else {
        error = errno;
    }
    // Smaller than PIPE_BUF into an empty pipe: the write neither blocks nor is cut short.
    [[maybe_unused]] const ssize_t written = ::write(error_pipe, &error, sizeof error);
    ::_exit(127);
}

/// The child runs in our memory until exec, and we wait for that: to copy the page tables instead
/// would cost more than all else that a short task does. Not inlined, so that it has a frame of its
/// own, which the child cannot change under us.
[[gnu::noinline]] pid_t begin_child(exec_plan& plan) {
    // posix_spawn does the same, but cannot have the child killed when we end.
    // NOLINTBEGIN(bugprone-unsafe-functions,clang-analyzer-*)
    const pid_t pid = ::vfork();
    if (pid == 0)
        exec_child(plan);
    // NOLINTEND(bugprone-unsafe-functions,clang-analyzer-*)
    return pid;
}

/// Lifts a descriptor out of the range that the child fills.
bool lift(unique_fd& lifted) {
    if (lifted.get() < free_from)
        lifted.reset(::fcntl(lifted.get(), F_DUPFD_CLOEXEC, free_from));
    return static_cast<bool>(lifted);
}

} // namespace

system_failure spawn(const std::vector<std::string>& argv,
                     const std::vector<std::string>& environment,
                     std::array<unique_fd, 4> descriptors, spawned_process& out) {
    int ends[2];
    if (::pipe2(ends, O_CLOEXEC) != 0)
        return {errno, "pipe"};
    unique_fd error_reader(ends[0]);
    unique_fd error_writer(ends[1]);
    if (!lift(error_writer) || !std::all_of(descriptors.begin(), descriptors.end(), lift))
        return {errno, "fcntl"};
    static const std::vector<int> signals = signals_to_reset();
    exec_plan plan;
    plan.signals = signals;
    fill(plan, argv, environment);
    for (std::size_t i = 0; i < descriptors.size(); ++i)
        plan.descriptors[i] = descriptors[i].get();
    plan.error_pipe = error_writer.get();
    plan.parent = ::getpid();

    // Our handlers must not run in the child: they would write to pipes that it shares with us.
    sigset_t all;
    sigset_t before;
    ::sigfillset(&all);
    ::pthread_sigmask(SIG_SETMASK, &all, &before);
    const pid_t pid = begin_child(plan);
    const int fork_error = errno;
    ::pthread_sigmask(SIG_SETMASK, &before, nullptr);
    if (pid < 0)
        return {fork_error, "fork"};
    out = {pid, unique_fd(static_cast<int>(::syscall(SYS_pidfd_open, pid, 0))),
           std::move(error_reader)};
    return {};
}

} // namespace taskwire::tools
