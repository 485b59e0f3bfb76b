#pragma once

#include <common/io/unique_fd.hpp>

#include <asio/any_io_executor.hpp>
#include <asio/posix/stream_descriptor.hpp>

#include <list>
#include <utility>

namespace taskwire::tools {

/// Pipes that nobody listens to any more. It reads them and drops what comes: a process that writes
/// to a closed pipe dies.
/// *Lifetimes*: it must outlive the run of its event loop. *Thread safety*: none.
class unheard_output {
  public:
    explicit unheard_output(asio::any_io_executor executor) : executor_(std::move(executor)) {}

    void add(unique_fd pipe);
    /// Closes them all, and lets the event loop end.
    void stop();

  private:
    using place = std::list<asio::posix::stream_descriptor>::iterator;

    void read(place from);

    asio::any_io_executor executor_;
    std::list<asio::posix::stream_descriptor> pipes_;
    bool is_stopped_ = false;
};

} // namespace taskwire::tools
