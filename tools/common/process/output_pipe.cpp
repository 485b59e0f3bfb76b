#include <common/process/output_pipe.hpp>

#include <asio/buffer.hpp>
#include <asio/error.hpp>

#include <array>
#include <cerrno>
#include <fcntl.h>
#include <unistd.h>

namespace taskwire::tools {

namespace {

/// The size of a pipe's buffer: one read empties it.
constexpr std::size_t read_size_max = std::size_t{1} << 16U;
/// The largest pipe that a user may make has 1 MiB; one more read finds its end.
constexpr int drain_count_max = 17;

} // namespace

system_failure output_pipe::open(unique_fd& writer) {
    int ends[2];
    if (::pipe2(ends, O_CLOEXEC) != 0)
        return {errno, "pipe"};
    unique_fd reader(ends[0]);
    writer.reset(ends[1]);
    asio::error_code error;
    reader_.assign(reader.get(), error);
    if (error)
        return {error.value(), "epoll_ctl"};
    reader.release();
    reader_.non_blocking(true, error);
    return {error.value(), "fcntl"};
}

asio::error_code output_pipe::read_some(const sink& to) {
    std::array<char, read_size_max> buffer; // NOLINT(*-member-init): all of it is overwritten
    asio::error_code error;
    const std::size_t size = reader_.read_some(asio::buffer(buffer), error);
    if (size > 0) {
        const std::string_view chunk(buffer.data(), size);
        tail_.feed(chunk);
        to(chunk);
    }
    return error;
}

bool output_pipe::read(const sink& to) {
    const asio::error_code error = read_some(to);
    return !error || error == asio::error::would_block;
}

bool output_pipe::drain(const sink& to) {
    asio::error_code error;
    for (int count = 0; count < drain_count_max && !error && is_open(); ++count)
        error = read_some(to);
    return !error || error == asio::error::would_block;
}

void output_pipe::close() {
    asio::error_code ignored;
    reader_.close(ignored);
}

} // namespace taskwire::tools
