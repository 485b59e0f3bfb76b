#include <common/process/session_probe.hpp>

#include <common/io/descriptor.hpp>
#include <common/process/session.hpp>

#include <linux/futex.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <array>
#include <csignal>
#include <cstdlib>
#include <filesystem>
#include <format>
#include <map>
#include <sstream>

namespace taskwire::tools {

namespace {

/// Returns "" if the process has exited, or the file is not readable.
std::string read_proc_file(const std::string& path) {
    constexpr std::size_t size_max = 4096;
    std::string text;
    return read_file(path, size_max, text) ? std::string() : text;
}

/// Returns the target of a descriptor's link in /proc, such as "pipe:[INODE]" for an unnamed pipe.
std::string file_behind(const std::string& descriptor_path) {
    std::error_code gone;
    return std::filesystem::read_symlink(descriptor_path, gone);
}

/// Returns the number in the line `NAME: NUMBER` of `text`, or 0 if there is no such line. The
/// first line of `text` is not searched.
std::uint64_t proc_field(const std::string& text, std::string_view name, int base = 10) {
    const std::string label = std::format("\n{}:", name);
    const std::size_t offset = text.find(label);
    return offset == std::string::npos ? 0
                                       : std::strtoull(&text[offset + label.size()], nullptr, base);
}

enum class thread_state { active, blocked, may_poll_pipe, reads_pipe };

/// True if the system call may be waiting for the pipe. /proc lists the descriptors that epoll
/// watches, but not those of poll() and select(), so the result is always true for these two calls.
bool may_poll(long call, const std::string& first_descriptor_info, const std::string& pipe) {
    bool is_poll = call == SYS_ppoll || call == SYS_pselect6;
    bool is_epoll = call == SYS_epoll_pwait;
#ifdef SYS_poll
    is_poll = is_poll || call == SYS_poll || call == SYS_select;
    is_epoll = is_epoll || call == SYS_epoll_wait;
#endif
    const std::uint64_t inode = std::strtoull(&pipe[pipe.find('[') + 1], nullptr, 10);
    return is_poll ||
           (is_epoll &&
            read_proc_file(first_descriptor_info).contains(std::format(" ino:{:x} ", inode)));
}

/// Source: proc(5), /proc/pid/syscall: "running", or the number and the arguments of the call.
thread_state state_of(const std::string& thread_path, const std::string& pipe) {
    std::istringstream fields(read_proc_file(thread_path + "/syscall"));
    long call = 0;
    std::array<std::uint64_t, 4> arguments{};
    if (!(fields >> call >> std::hex >> arguments[0] >> arguments[1] >> arguments[2] >>
          arguments[3]))
        return fields.view().empty() ? thread_state::may_poll_pipe : thread_state::active;
    if (may_poll(call, std::format("{}/fdinfo/{}", thread_path, arguments[0]), pipe))
        return thread_state::may_poll_pipe;
    if (call == SYS_read || call == SYS_readv || call == SYS_splice) {
        const std::string file = file_behind(std::format("{}/fd/{}", thread_path, arguments[0]));
        if (file == pipe)
            return thread_state::reads_pipe;
        return file.starts_with("pipe:") ? thread_state::blocked : thread_state::active;
    }
    const bool is_blocked =
        call == SYS_wait4 || call == SYS_waitid || call == SYS_rt_sigsuspend ||
        (call == SYS_futex && (arguments[1] & FUTEX_PRIVATE_FLAG) != 0 && arguments[3] == 0);
    return is_blocked ? thread_state::blocked : thread_state::active;
}

struct tree_snapshot {
    pid_t reader = 0;
    bool is_active = false;
    /// A thread may be polling the pipe, or its system call cannot be read.
    bool may_poll = false;
    std::map<pid_t, std::uint64_t> sleep_counts; // voluntary context switches, by thread id

    bool operator==(const tree_snapshot&) const = default;
};

/// A process that catches SIGALRM counts as active, because a timer may wake it.
tree_snapshot snapshot_of(pid_t root, const std::string& pipe) {
    tree_snapshot result;
    std::vector<pid_t> pending{root};
    while (!pending.empty()) {
        const pid_t process = pending.back();
        pending.pop_back();
        std::error_code hidden;
        for (std::filesystem::directory_iterator
                 each(std::format("/proc/{}/task", process), hidden),
             end;
             each != end; each.increment(hidden)) {
            const pid_t thread = std::stoi(each->path().filename().string());
            const thread_state state = state_of(each->path(), pipe);
            const std::string status = read_proc_file(each->path() / "status");
            const bool has_alarm = (proc_field(status, "SigCgt", 16) & (1U << (SIGALRM - 1U))) != 0;
            result.reader = state == thread_state::reads_pipe ? process : result.reader;
            result.may_poll = result.may_poll || state == thread_state::may_poll_pipe;
            result.is_active =
                result.is_active || result.may_poll || state == thread_state::active || has_alarm;
            result.sleep_counts[thread] = proc_field(status, "voluntary_ctxt_switches");
            if (const auto children = children_of(thread))
                pending.insert(pending.end(), children->begin(), children->end());
        }
        result.is_active = result.is_active || hidden;
    }
    return result;
}

std::uint64_t own_resident_size_of(pid_t process) {
    std::istringstream fields(read_proc_file(std::format("/proc/{}/statm", process)));
    std::uint64_t mapped = 0;
    std::uint64_t resident = 0;
    fields >> mapped >> resident;
    return resident * static_cast<std::uint64_t>(::sysconf(_SC_PAGESIZE));
}

/// Returns the proportional set size (PSS) in bytes, or 0 if it is unknown. PSS divides each shared
/// page equally among the processes that share it.
std::uint64_t proportional_size_of(pid_t process) {
    return proc_field(read_proc_file(std::format("/proc/{}/smaps_rollup", process)), "Pss") << 10U;
}

} // namespace

std::optional<pipe_reader> find_pipe_reader(pid_t session, int pipe) {
    const std::string pipe_name = file_behind(std::format("/proc/self/fd/{}", pipe));
    if (pipe_name.empty())
        return std::nullopt;
    const tree_snapshot seen = snapshot_of(session, pipe_name);
    if (seen.reader == 0)
        return std::nullopt;
    // One snapshot is not enough: threads that take turns can each be seen waiting. Two equal
    // snapshots prove that no thread has run in between.
    const bool is_deadlocked = !seen.is_active && seen == snapshot_of(session, pipe_name);
    const std::string name = read_proc_file(std::format("/proc/{}/comm", seen.reader));
    return pipe_reader{name.substr(0, name.find('\n')), seen.reader == session, is_deadlocked};
}

bool may_await_pipe(pid_t session, int pipe) {
    const std::string pipe_name = file_behind(std::format("/proc/self/fd/{}", pipe));
    if (pipe_name.empty() || !children_of(session))
        return true;
    const tree_snapshot seen = snapshot_of(session, pipe_name);
    return seen.reader != 0 || seen.may_poll;
}

std::uint64_t resident_size_of(pid_t session) {
    const auto members = members_of(session);
    std::uint64_t size = 0;
    for (const pid_t member : members) {
        const std::uint64_t share = members.size() > 1 ? proportional_size_of(member) : 0;
        size += share > 0 ? share : own_resident_size_of(member);
    }
    return size;
}

} // namespace taskwire::tools
