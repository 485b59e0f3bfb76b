#include <common/process/guard.hpp>

#include <common/io/descriptor.hpp>
#include <common/process/session.hpp>

#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/wait.h>

#include <algorithm>
#include <cerrno>
#include <csignal>
#include <cstring>
#include <fcntl.h>
#include <filesystem>
#include <new>
#include <string_view>
#include <system_error>
#include <unistd.h>

namespace taskwire::tools {

namespace {

constexpr std::size_t arguments_size_max = std::size_t{16} << 20U;

void delete_files(const std::filesystem::path& prefix) {
    std::error_code ignored;
    const std::string name = prefix.filename();
    for (std::filesystem::directory_iterator each(prefix.parent_path(), ignored), end; each != end;
         each.increment(ignored)) {
        if (each->path().filename().string().starts_with(name))
            std::filesystem::remove(each->path(), ignored);
    }
}

/// Who looks for the worker by its command line, and kills it, must not find this process.
void rename_this_process() {
    constexpr std::string_view name = "taskwire-guard";
    ::prctl(PR_SET_NAME, name.data());
    std::string arguments; // they lie one behind the other, from argv[0] on
    if (read_file("/proc/self/cmdline", arguments_size_max, arguments) || arguments.empty())
        arguments.resize(std::strlen(program_invocation_name) + 1);
    std::string shown(name);
    shown.resize(arguments.size() - 1);
    std::copy(shown.begin(), shown.end(), program_invocation_name);
}

} // namespace

guard::guard(const std::string& file_prefix) {
    void* const memory = ::mmap(nullptr, sizeof(session_table), PROT_READ | PROT_WRITE,
                                MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    int ends[2];
    if (memory == MAP_FAILED || ::pipe2(ends, O_CLOEXEC) != 0)
        throw std::system_error(errno, std::generic_category(), "cannot set up the guard process");
    sessions_ = new (memory) session_table{};
    const unique_fd its_end(ends[0]);
    alive_.reset(ends[1]);
    pid_ = ::fork();
    if (pid_ < 0)
        throw std::system_error(errno, std::generic_category(), "cannot start a process");
    if (pid_ == 0)
        watch(its_end.get(), file_prefix);
}

guard::~guard() {
    alive_.reset();
    while (::waitpid(pid_, nullptr, 0) < 0 && errno == EINTR) {
    }
    ::munmap(sessions_, sizeof(session_table));
}

void guard::replace(pid_t old, pid_t with) {
    const auto found = std::find(sessions_->begin(), sessions_->end(), old);
    if (found != sessions_->end())
        *found = with;
}

/// The life of the second process.
void guard::watch(int our_end, const std::string& file_prefix) const {
    // Signals for the terminal's or the service's processes must not end it before the worker.
    ::setsid();
    sigset_t all;
    ::sigfillset(&all);
    ::sigprocmask(SIG_SETMASK, &all, nullptr);
    rename_this_process();
    // Whoever reads the worker's output must not have to wait for us.
    ::dup2(our_end, STDIN_FILENO);
    close_descriptors_from(STDIN_FILENO + 1);
    char nothing = 0;
    while (::read(STDIN_FILENO, &nothing, 1) < 0 && errno == EINTR) {
    }
    for (const pid_t session : *sessions_)
        if (session != 0)
            signal_session(session, SIGKILL);
    delete_files(file_prefix);
    ::_exit(0);
}

} // namespace taskwire::tools
