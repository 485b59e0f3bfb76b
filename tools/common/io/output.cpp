#include <common/io/output.hpp>

#include <common/io/descriptor.hpp>

#include <asio/post.hpp>

#include <algorithm>
#include <cerrno>
#include <climits>
#include <fcntl.h>
#include <format>
#include <poll.h>
#include <sys/ioctl.h>
#include <unistd.h>

namespace taskwire::tools {

namespace {

constexpr std::size_t flush_size = std::size_t{64} * 1024;

/// Opens the file again: O_NONBLOCK on the inherited description would affect its other users.
unique_fd open_anew(int descriptor) {
    const std::string path = std::format("/proc/self/fd/{}", descriptor);
    return unique_fd(::open(path.c_str(), O_WRONLY | O_NONBLOCK | O_NOCTTY | O_CLOEXEC));
}

bool is_ready(int descriptor, int patience_ms) {
    pollfd ready{.fd = descriptor, .events = POLLOUT, .revents = 0};
    return ::poll(&ready, 1, patience_ms) > 0;
}

/// The size up to which a write is taken whole or not at all. An empty pipe takes its capacity.
std::size_t atomic_size_of(int descriptor) {
    int unread = 0;
    const bool is_empty = ::ioctl(descriptor, FIONREAD, &unread) == 0 && unread == 0;
    const int capacity = is_empty ? ::fcntl(descriptor, F_GETPIPE_SZ) : 0;
    return static_cast<std::size_t>(std::max(capacity, PIPE_BUF));
}

} // namespace

output::output(int descriptor) : descriptor_(descriptor) {
    if (!is_pollable(descriptor))
        return;
    own_ = open_anew(descriptor);
    if (!own_) { // a socket, or a pipe or terminal of another user
        is_shared_ = true;
        own_.reset(::fcntl(descriptor, F_DUPFD_CLOEXEC, STDERR_FILENO + 1));
    }
}

void output::attach(const asio::any_io_executor& executor) {
    executor_ = executor;
    if (own_)
        reader_.emplace(executor, own_.get());
}

void output::detach() {
    if (reader_) {
        reader_->release();
        reader_.reset();
    }
    executor_ = {};
    if (stage_ != stage::closed)
        stage_ = stage::idle;
}

void output::write(std::string_view bytes) {
    if (stage_ == stage::closed)
        return;
    queued_ += bytes.size();
    buffer_ += bytes;
    schedule();
}

void output::write_at_once(std::string_view bytes) {
    if (stage_ == stage::closed)
        return;
    queued_ += bytes.size();
    buffer_ += bytes;
    flush();
}

void output::when_written(std::function<void()> handler) {
    waiters_.push_back({queued_, std::move(handler)});
    schedule();
}

void output::schedule() {
    if (stage_ == stage::idle && executor_) {
        stage_ = stage::scheduled;
        asio::post(executor_, [this, before = queued_] { on_turn(before); });
    }
}

/// Waits with the write as long as each turn of the event loop brings more data.
void output::on_turn(std::uint64_t queued_before) {
    if (stage_ != stage::scheduled)
        return;
    stage_ = stage::idle;
    if (queued_ != queued_before && pending() < flush_size)
        schedule();
    else
        flush();
}

/// Returns the bytes taken; 0 if it would block; -1 and errno if it fails.
ssize_t output::write_some() {
    std::size_t size = pending();
    if (own_ && is_shared_) {
        if (!is_ready(own_.get(), 0))
            return 0;
        size = std::min<std::size_t>(size, PIPE_BUF); // there is room for that much
    }
    if (own_ && writes_whole_lines_ && pending() > PIPE_BUF) {
        size = std::min(size, atomic_size_of(own_.get()));
        if (const std::size_t last = unwritten().rfind('\n', size - 1); last != std::string::npos)
            size = last + 1;
    }
    while (true) {
        const ssize_t taken =
            ::write(own_ ? own_.get() : descriptor_, buffer_.data() + taken_, size);
        if (taken >= 0)
            return taken;
        if (errno == EAGAIN && own_)
            return 0;
        if (errno != EINTR)
            return -1;
    }
}

void output::flush() {
    if (stage_ == stage::waiting || stage_ == stage::closed)
        return;
    if (pending() > 0 && write_handler_)
        write_handler_();
    const std::uint64_t written_before = written_;
    while (pending() > 0) {
        const ssize_t taken = write_some();
        if (taken < 0)
            return fail(errno);
        if (taken > 0 && written_handler_)
            written_handler_(unwritten().substr(0, static_cast<std::size_t>(taken)));
        taken_ += static_cast<std::size_t>(taken);
        written_ += static_cast<std::uint64_t>(taken);
        if (taken == 0) {
            await_reader();
            break;
        }
    }
    if (taken_ >= pending()) { // so that each byte is moved once at most
        buffer_.erase(0, taken_);
        taken_ = 0;
    }
    if (written_ != written_before && taken_handler_)
        taken_handler_();
    call_waiters();
}

void output::await_reader() {
    if (!reader_)
        return;
    stage_ = stage::waiting;
    reader_->async_wait(asio::posix::stream_descriptor::wait_write,
                        [this](const asio::error_code& fault) {
                            if (!fault && stage_ == stage::waiting) {
                                stage_ = stage::idle;
                                flush();
                            }
                        });
}

void output::finish(std::chrono::milliseconds patience) {
    detach();
    flush();
    while (pending() > 0 && own_ && is_ready(own_.get(), static_cast<int>(patience.count())))
        flush();
}

void output::truncate(std::size_t size) {
    buffer_.resize(std::min(buffer_.size(), taken_ + size));
    queued_ = written_ + pending();
}

void output::close() {
    detach();
    stage_ = stage::closed;
    buffer_.clear();
    taken_ = 0;
    waiters_.clear();
}

void output::fail(int error) {
    close();
    if (failure_handler_)
        failure_handler_(std::error_code(error, std::generic_category()));
}

void output::call_waiters() {
    while (!waiters_.empty() && waiters_.front().position <= written_) {
        const auto handler = std::move(waiters_.front().handler);
        waiters_.pop_front();
        handler();
    }
}

} // namespace taskwire::tools
