#pragma once

#include <common/io/unique_fd.hpp>
#include <common/process/output_tail.hpp>
#include <common/process/spawn.hpp>

#include <asio/any_io_executor.hpp>
#include <asio/error_code.hpp>
#include <asio/posix/stream_descriptor.hpp>

#include <functional>
#include <string>
#include <string_view>
#include <utility>

namespace taskwire::tools {

/// Our end of a pipe from a child: passes on what comes, and keeps the end of the stream.
/// *Thread safety*: none.
class output_pipe {
  public:
    using sink = std::function<void(std::string_view)>;

    explicit output_pipe(const asio::any_io_executor& executor) : reader_(executor) {}

    /// Makes the pipe; the child gets `writer`.
    system_failure open(unique_fd& writer);
    bool is_open() const { return reader_.is_open(); }

    /// Calls `handler` with an error_code when read() has something to do. There is no asynchronous
    /// read: if the pipe were closed before its handler runs, its data would be lost.
    template <typename Handler>
    void async_wait(Handler&& handler) {
        reader_.async_wait(asio::posix::stream_descriptor::wait_read,
                           std::forward<Handler>(handler));
    }

    /// Reads available data without waiting. Returns false at the end of the stream.
    bool read(const sink& to);

    /// Reads all available data, up to a limit, because the writer may be faster than we are.
    /// Returns false at the end of the stream.
    bool drain(const sink& to);

    /// The sink may call this function, but no other.
    void close();

    /// Gives the pipe away.
    unique_fd release() { return unique_fd(reader_.release()); }

    std::string take_tail() { return tail_.take(); }

  private:
    asio::error_code read_some(const sink& to);

    asio::posix::stream_descriptor reader_;
    output_tail tail_;
};

} // namespace taskwire::tools
