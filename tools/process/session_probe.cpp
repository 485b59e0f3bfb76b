#include <process/session_probe.hpp>

#include <io/descriptor.hpp>
#include <process/session.hpp>

#include <fmt/format.h>

#include <sys/syscall.h>
#include <unistd.h>

#include <array>
#include <filesystem>
#include <sstream>

namespace taskwire::tools {

namespace {

/// "" if the process has gone, or hides it.
std::string read_proc_file(const std::string& path) {
    constexpr std::size_t size_max = 4096;
    std::string text;
    return read_file(path, size_max, text) ? std::string() : text;
}

/// "pipe:[INODE]" for a pipe without a name.
std::string file_behind(const std::string& descriptor_path) {
    std::error_code gone;
    return std::filesystem::read_symlink(descriptor_path, gone);
}

enum class thread_state { active, blocked, reads_pipe };

/// Source: proc(5), /proc/pid/syscall: "running", or the number and the arguments of the call.
thread_state state_of(const std::string& thread_path, const std::string& pipe) {
    std::istringstream fields(read_proc_file(thread_path + "/syscall"));
    long call = 0;
    std::array<std::uint64_t, 4> arguments{};
    if (!(fields >> call >> std::hex >> arguments[0] >> arguments[1] >> arguments[2] >>
          arguments[3]))
        return thread_state::active;
    if (call == SYS_read || call == SYS_readv || call == SYS_splice) {
        const std::string file = file_behind(fmt::format("{}/fd/{}", thread_path, arguments[0]));
        if (file == pipe)
            return thread_state::reads_pipe;
        return file.starts_with("pipe:") ? thread_state::blocked : thread_state::active;
    }
    const bool is_blocked = call == SYS_wait4 || call == SYS_waitid || call == SYS_rt_sigsuspend ||
                            (call == SYS_futex && arguments[3] == 0);
    return is_blocked ? thread_state::blocked : thread_state::active;
}

std::uint64_t own_resident_size_of(pid_t process) {
    std::istringstream fields(read_proc_file(fmt::format("/proc/{}/statm", process)));
    std::uint64_t mapped = 0;
    std::uint64_t resident = 0;
    fields >> mapped >> resident;
    return resident * static_cast<std::uint64_t>(::sysconf(_SC_PAGESIZE));
}

/// A shared page counts in equal parts for the processes that share it. 0 if that is unknown.
std::uint64_t proportional_size_of(pid_t process) {
    constexpr std::string_view label = "\nPss:";
    const std::string text = read_proc_file(fmt::format("/proc/{}/smaps_rollup", process));
    const std::size_t at = text.find(label);
    std::uint64_t size_kib = 0;
    if (at != std::string::npos)
        std::istringstream(text.substr(at + label.size())) >> size_kib;
    return size_kib << 10U;
}

} // namespace

std::optional<pipe_reader> find_pipe_reader(pid_t session, int pipe) {
    const std::string pipe_name = file_behind(fmt::format("/proc/self/fd/{}", pipe));
    if (pipe_name.empty())
        return std::nullopt;
    pid_t reader = 0;
    bool is_active = false;
    for (const pid_t member : members_of(session)) {
        std::error_code gone;
        for (std::filesystem::directory_iterator each(fmt::format("/proc/{}/task", member), gone),
             end;
             each != end; each.increment(gone)) {
            const thread_state state = state_of(each->path(), pipe_name);
            reader = state == thread_state::reads_pipe ? member : reader;
            is_active = is_active || state == thread_state::active;
        }
    }
    if (reader == 0)
        return std::nullopt;
    const std::string name = read_proc_file(fmt::format("/proc/{}/comm", reader));
    return pipe_reader{name.substr(0, name.find('\n')), reader == session, !is_active};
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
