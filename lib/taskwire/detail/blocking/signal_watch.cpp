#include <taskwire/detail/blocking/signal_watch.hpp>

#include <memory>
#include <system_error>

#if defined(_WIN32)

#include <asio/signal_set.hpp>

void taskwire::detail::watch_signals(const asio::any_io_executor& executor,
                                     std::initializer_list<int> signals,
                                     const std::function<void()>& on_signal) {
    const auto caught = std::make_shared<asio::signal_set>(executor);
    for (const int each : signals)
        caught->add(each);
    caught->async_wait([caught, on_signal](std::error_code, int) { on_signal(); });
}

#else

#include <fcntl.h>
#include <unistd.h>

#include <array>
#include <atomic>
#include <cerrno>
#include <csignal>
#include <list>
#include <mutex>
#include <string>
#include <utility>

#include <asio/posix/stream_descriptor.hpp>

#include <taskwire/detail/async/process.hpp>

// asio::signal_set does not serve here: forked children share its pipe, so their signals would
// reach the parent. Each watched signal has a pipe to which the handler writes one byte. Nobody
// reads it, so every watch sees it become readable.
namespace taskwire::detail {
namespace {

/// The signal handler's side of a pipe. Whoever takes the descriptor closes it.
struct signal_target {
    std::atomic<long> process{0};
    std::atomic<int> write_end{-1};
};
constinit std::array<signal_target, NSIG> signal_targets;

/// The read ends of the pipes, with the number of watches of each signal.
struct signal_sources {
    struct source {
        int read_end = -1;
        int watches = 0;
    };
    std::mutex mutex;
    std::array<source, NSIG> by_number;
};

void close_if_open(int descriptor) {
    if (descriptor >= 0)
        ::close(descriptor);
}

void handle_signal(int number) {
    const int saved_errno = errno;
    auto& target = signal_targets[static_cast<std::size_t>(number)];
    if (target.process != process_id()) {
        std::signal(number, SIG_DFL);
        std::raise(number);
    } else if (const int write_end = target.write_end.exchange(-1); write_end >= 0) {
        [[maybe_unused]] const auto written = ::write(write_end, "!", 1);
        ::close(write_end);
    }
    errno = saved_errno;
}

/// Keeps our handler installed for one signal.
class signal_watch {
  public:
    signal_watch(const asio::any_io_executor& executor, int number)
        : number_(number), pipe_(executor) {
        if (number <= 0 || number >= NSIG)
            fail(EINVAL);
        const std::lock_guard locked{sources_.mutex};
        ++source().watches;
        try {
            install();
        } catch (...) {
            uninstall();
            throw;
        }
    }
    signal_watch(const signal_watch&) = delete;
    signal_watch& operator=(const signal_watch&) = delete;
    ~signal_watch() {
        const std::lock_guard locked{sources_.mutex};
        uninstall();
    }

    template <class Handler>
    void async_wait(Handler handler) {
        pipe_.async_wait(asio::posix::stream_descriptor::wait_read, std::move(handler));
    }

  private:
    signal_sources::source& source() const {
        return sources_.by_number[static_cast<std::size_t>(number_)];
    }
    signal_target& target() const { return signal_targets[static_cast<std::size_t>(number_)]; }
    [[noreturn]] void fail(int code) const {
        throw std::system_error{code, std::system_category(),
                                "cannot catch signal " + std::to_string(number_)};
    }

    void install() {
        if (source().read_end < 0 || target().write_end < 0)
            open_pipe();
        const int own_end = ::fcntl(source().read_end, F_DUPFD_CLOEXEC, 0);
        if (own_end < 0)
            fail(errno);
        pipe_.assign(own_end);
        struct sigaction action{};
        action.sa_handler = handle_signal;
        action.sa_flags = SA_RESTART; // the program's own reads and writes go on
        if (::sigaction(number_, &action, nullptr) != 0)
            fail(errno);
    }

    void open_pipe() {
        std::array<int, 2> ends{};
        if (::pipe(ends.data()) != 0)
            fail(errno);
        for (const int each : ends)
            ::fcntl(each, F_SETFD, FD_CLOEXEC);
        close_if_open(std::exchange(source().read_end, ends[0]));
        target().write_end = ends[1];
        target().process = process_id();
    }

    void uninstall() {
        if (--source().watches != 0 || source().read_end < 0)
            return;
        std::signal(number_, SIG_DFL);
        close_if_open(target().write_end.exchange(-1));
        close_if_open(std::exchange(source().read_end, -1));
    }

    signal_sources& sources_ = per_process<signal_sources>();
    int number_;
    asio::posix::stream_descriptor pipe_;
};

} // namespace

void watch_signals(const asio::any_io_executor& executor, std::initializer_list<int> signals,
                   const std::function<void()>& on_signal) {
    const auto watches = std::make_shared<std::list<signal_watch>>();
    for (const int number : signals)
        watches->emplace_back(executor, number);
    for (auto& each : *watches)
        each.async_wait([watches, on_signal](std::error_code cancelled) {
            if (cancelled)
                return;
            watches->clear();
            on_signal();
        });
}

} // namespace taskwire::detail

#endif
