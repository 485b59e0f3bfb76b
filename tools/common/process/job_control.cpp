#include <common/process/job_control.hpp>

#include <common/process/command_clock.hpp>

#include <sys/signalfd.h>

#include <chrono>
#include <csignal>
#include <utility>

namespace taskwire::tools {

namespace {

sigset_t terminal_stop_set() {
    sigset_t signals;
    ::sigemptyset(&signals);
    ::sigaddset(&signals, SIGTSTP);
    return signals;
}

void block_terminal_stop(bool is_blocked) {
    const sigset_t signals = terminal_stop_set();
    ::pthread_sigmask(is_blocked ? SIG_BLOCK : SIG_UNBLOCK, &signals, nullptr);
}

} // namespace

job_control::job_control(const asio::any_io_executor& executor,
                         std::function<void(int)> signal_commands)
    : signal_commands_(std::move(signal_commands)), requests_(executor) {
    struct sigaction action{};
    if (::sigaction(SIGTSTP, nullptr, &action) != 0 || action.sa_handler != SIG_DFL)
        return;
    const sigset_t signals = terminal_stop_set();
    const int descriptor = ::signalfd(-1, &signals, SFD_NONBLOCK | SFD_CLOEXEC);
    if (descriptor < 0)
        return;
    requests_.assign(descriptor);
    block_terminal_stop(true);
    await_request();
}

void job_control::stop() {
    if (!requests_.is_open())
        return;
    asio::error_code ignored;
    requests_.close(ignored);
    block_terminal_stop(false);
}

void job_control::await_request() {
    requests_.async_wait(asio::posix::stream_descriptor::wait_read,
                         [this](const asio::error_code& stopped) {
                             if (stopped || !requests_.is_open())
                                 return;
                             suspend();
                             await_request();
                         });
}

void job_control::suspend() const {
    const auto start = std::chrono::steady_clock::now();
    signal_commands_(SIGSTOP);  // the kernel would discard TSTP, because their groups are orphaned
    block_terminal_stop(false); // returns after `fg` or `bg`
    block_terminal_stop(true);
    signal_commands_(SIGCONT);
    command_clock::leave_out(std::chrono::steady_clock::now() - start);
}

} // namespace taskwire::tools
