#pragma once

#include <asio/any_io_executor.hpp>
#include <asio/posix/stream_descriptor.hpp>

#include <functional>

namespace taskwire::tools {

/// Extends Ctrl-Z and `fg` to the commands, whose sessions the terminal's signals do not reach.
///
/// TSTP is blocked, and stays pending until the commands are stopped. The kernel then decides as
/// usual: it discards the signal if a CONT has come meanwhile, or if no shell could resume us.
/// *Thread safety*: none. Construct it before there are more threads.
class job_control {
  public:
    /// `signal_commands` sends STOP or CONT to all commands.
    job_control(const asio::any_io_executor& executor, std::function<void(int)> signal_commands);
    job_control(const job_control&) = delete;
    job_control& operator=(const job_control&) = delete;
    ~job_control() { stop(); }

    /// Lets the event loop end. Ctrl-Z then suspends only this process.
    void stop();

  private:
    void await_request();
    void suspend() const;

    std::function<void(int)> signal_commands_;
    asio::posix::stream_descriptor requests_; // a signalfd, which is never read
};

} // namespace taskwire::tools
