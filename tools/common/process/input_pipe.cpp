#include <common/process/input_pipe.hpp>

#include <asio/buffer.hpp>
#include <asio/error.hpp>

#include <sys/ioctl.h>

#include <cerrno>
#include <fcntl.h>
#include <poll.h>
#include <unistd.h>

namespace taskwire::tools {

system_failure input_pipe::open(unique_fd& reader) {
    close();
    written_ = request_start_ = 0;
    int ends[2];
    if (::pipe2(ends, O_CLOEXEC) != 0)
        return {errno, "pipe"};
    reader.reset(ends[0]);
    unique_fd writer(ends[1]);
    asio::error_code error;
    writer_.assign(writer.get(), error);
    if (error)
        return {error.value(), "epoll_ctl"};
    writer.release();
    writer_.non_blocking(true, error);
    return {error.value(), "fcntl"};
}

void input_pipe::close() {
    asio::error_code ignored;
    writer_.close(ignored);
    std::string().swap(backlog_);
    backlog_written_ = 0;
}

void input_pipe::send(std::string_view request) {
    request_start_ = written_ + (backlog_.size() - backlog_written_);
    if (!backlog_.empty()) { // the child answered before reading all of the previous request
        backlog_ += request;
        return;
    }
    backlog_ = write_some(request);
    if (!backlog_.empty())
        await_room();
}

/// If the pipe has no reader any more, the bytes are dropped and the result is empty.
std::string_view input_pipe::write_some(std::string_view bytes) {
    asio::error_code error;
    const std::size_t size = writer_.write_some(asio::buffer(bytes), error);
    written_ += size;
    const bool is_broken = error && error != asio::error::would_block;
    return is_broken ? std::string_view() : bytes.substr(size);
}

void input_pipe::await_room() {
    writer_.async_wait(asio::posix::stream_descriptor::wait_write, [this](asio::error_code closed) {
        if (closed || backlog_.empty())
            return;
        const std::string_view rest =
            write_some(std::string_view(backlog_).substr(backlog_written_));
        backlog_written_ = backlog_.size() - rest.size();
        if (!rest.empty())
            return await_room();
        std::string().swap(backlog_);
        backlog_written_ = 0;
    });
}

/// Source: pipe(7); FIONREAD works on both ends.
bool input_pipe::is_request_read() {
    int unread = 0;
    return ::ioctl(descriptor(), FIONREAD, &unread) == 0 &&
           written_ - static_cast<std::uint64_t>(unread) > request_start_;
}

bool input_pipe::has_reader() {
    pollfd state{.fd = descriptor(), .events = 0, .revents = 0};
    return writer_.is_open() && ::poll(&state, 1, 0) <= 0;
}

} // namespace taskwire::tools
