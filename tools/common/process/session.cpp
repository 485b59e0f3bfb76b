#include <common/process/session.hpp>

#include <common/io/descriptor.hpp>

#include <dirent.h>
#include <unistd.h>

#include <cerrno>
#include <charconv>
#include <csignal>
#include <format>
#include <iterator>
#include <memory>
#include <set>
#include <sstream>
#include <string>
#include <string_view>

namespace taskwire::tools {

namespace {

bool is_running(pid_t process) {
    constexpr std::size_t size_max = 4096;
    std::string status;
    if (read_file(std::format("/proc/{}/stat", process), size_max, status))
        return false; // it has ended meanwhile
    // "42 (its name) S …"; the name may contain anything.
    const std::string_view state = std::string_view(status).substr(status.rfind(')') + 1);
    return !state.starts_with(" Z") && !state.starts_with(" X");
}

} // namespace

std::vector<pid_t> members_of(pid_t session) {
    std::vector<pid_t> members;
    const std::unique_ptr<DIR, int (*)(DIR*)> processes(::opendir("/proc"), ::closedir);
    while (const dirent* entry = processes ? ::readdir(processes.get()) : nullptr) {
        const std::string_view name = entry->d_name;
        pid_t process = 0;
        std::from_chars(name.data(), name.data() + name.size(), process);
        if (process > 0 && ::getsid(process) == session && is_running(process))
            members.push_back(process);
    }
    return members;
}

std::optional<std::vector<pid_t>> children_of(pid_t thread) {
    constexpr std::size_t size_max = std::size_t{1} << 20U;
    std::string text;
    if (read_file(std::format("/proc/{0}/task/{0}/children", thread), size_max, text))
        return std::nullopt;
    std::istringstream numbers(text);
    return std::vector<pid_t>(std::istream_iterator<pid_t>(numbers), {});
}

bool signal_session(pid_t session, int signal) {
    std::set<pid_t> groups{session};
    for (const pid_t member : members_of(session))
        if (const pid_t group = ::getpgid(member); group > 1) // kill(-1) would be everybody
            groups.insert(group);
    bool is_allowed = true;
    for (const pid_t group : groups)
        if (::kill(-group, signal) != 0 && errno == EPERM)
            is_allowed = false;
    return is_allowed;
}

} // namespace taskwire::tools
