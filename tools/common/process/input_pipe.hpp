#pragma once

#include <common/io/unique_fd.hpp>
#include <common/process/spawn.hpp>

#include <asio/any_io_executor.hpp>
#include <asio/posix/stream_descriptor.hpp>

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

namespace taskwire::tools {

/// Our end of the pipe that is a long-lived child's stdin. Writing never blocks.
/// *Lifetimes*: it must outlive the run of its event loop. *Thread safety*: none.
class input_pipe {
  public:
    explicit input_pipe(const asio::any_io_executor& executor) : writer_(executor) {}

    /// Makes a new pipe; the child gets `reader`.
    system_failure open(unique_fd& reader);
    /// Drops what has not been written.
    void close();

    /// Writes the request. Bytes that do not fit into the pipe are written later, as the child
    /// reads.
    void send(std::string_view request);
    /// True if the child has taken a byte of the last request. This works even after the child has
    /// exited, but not after close().
    bool is_request_read();
    /// False once every process has closed the other end.
    bool has_reader();
    /// Returns -1 if the pipe is closed.
    int descriptor() { return writer_.native_handle(); }

  private:
    /// Returns the part that the pipe has not taken.
    std::string_view write_some(std::string_view bytes);
    void await_room();

    asio::posix::stream_descriptor writer_;
    std::string backlog_;
    std::size_t backlog_written_ = 0;
    std::uint64_t written_ = 0;       // bytes written since open()
    std::uint64_t request_start_ = 0; // the offset of the last request, counted like written_
};

} // namespace taskwire::tools
