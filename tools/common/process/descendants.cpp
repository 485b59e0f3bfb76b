#include <common/process/descendants.hpp>

#include <common/process/session.hpp>
#include <common/process/temporary_folder.hpp>

#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <csignal>
#include <format>
#include <random>
#include <utility>

namespace taskwire::tools {

namespace {

std::string choose_file_prefix() {
    return std::format("{}/taskwire-{:08x}-", temporary_folder(), std::random_device{}());
}

} // namespace

descendants::descendants(const asio::any_io_executor& executor)
    : file_prefix_(choose_file_prefix()),
      guard_(file_prefix_),
      unheard_(executor),
      changes_(executor, SIGCHLD),
      job_control_(executor, [this](int signal) { signal_commands(signal); }) {
    ::prctl(PR_SET_CHILD_SUBREAPER, 1);
    await_change();
}

void descendants::stop() {
    is_stopped_ = true; // cancel() misses a wait that has completed, but not yet run its handler
    changes_.cancel();
    unheard_.stop();
    job_control_.stop();
}

void descendants::add(pid_t command, std::function<void()> on_stopped) {
    commands_.insert_or_assign(command, std::move(on_stopped));
    guard_.add(command);
}

void descendants::remove(pid_t command) {
    guard_.remove(command);
    commands_.erase(command);
}

bool descendants::may_have_orphans() const {
    const auto children = children_of(::getpid());
    return !children || std::ranges::any_of(*children, [this](pid_t child) {
        return child != guard_.pid() && !commands_.contains(child);
    });
}

void descendants::await_change() {
    changes_.async_wait([this](const asio::error_code& cancelled, int /*signal*/) {
        if (!cancelled && !is_stopped_) {
            notice_stopped();
            collect_orphans();
            await_change();
        }
    });
}

void descendants::notice_stopped() {
    siginfo_t info{};
    while (::waitid(P_ALL, 0, &info, WSTOPPED | WNOHANG) == 0 && info.si_pid != 0)
        if (const auto found = commands_.find(info.si_pid); found != commands_.end())
            found->second();
}

void descendants::signal_commands(int signal) const {
    for (const auto& [command, on_stopped] : commands_)
        signal_session(command, signal);
}

/// waitid() cannot leave out the commands, whose owners want their exit status. So it only checks
/// whether any child is left to collect, which is much cheaper than listing the children.
void descendants::collect_orphans() const {
    siginfo_t ended{};
    if (::waitid(P_ALL, 0, &ended, WEXITED | WNOHANG | WNOWAIT) != 0 || ended.si_pid == 0)
        return;
    for (const pid_t child : children_of(::getpid()).value_or(std::vector<pid_t>{}))
        if (!commands_.contains(child))
            ::waitpid(child, nullptr, WNOHANG);
}

} // namespace taskwire::tools
