#pragma once

#include <asio/signal_set.hpp>

#include <functional>

namespace taskwire::tools {

/// How many requests to end this process has received. Signals in quick succession are one request:
/// GNU timeout signals both its child and its process group, and systemd can send HUP after TERM.
/// *Thread safety*: any thread; the count does not depend on an event loop.
int end_request_count();

/// Calls `observer` for each request from now on. It runs in a signal handler, before the handler
/// that the signal already has.
void observe_end_requests(void (*observer)());

/// The signals that ask a tool to end: INT, TERM and HUP, except those that are ignored already.
/// nohup, for one, ignores HUP on purpose.
/// *Thread safety*: none.
class end_signals {
  public:
    explicit end_signals(const asio::any_io_executor& executor) : set_(executor) {}
    end_signals(const end_signals&) = delete;
    end_signals& operator=(const end_signals&) = delete;
    ~end_signals() { release(); }

    /// Reports each request by the number of its signal, until stop().
    void start(std::function<void(int)> tell);
    void stop() {
        set_.cancel();
        is_stopped_ = true;
    }
    /// From here on a new request ends the process at once.
    void release();
    /// How many requests it has reported.
    int count() const { return count_; }

  private:
    void await(std::function<void(int)> tell);

    asio::signal_set set_;
    int count_ = 0;
    bool is_stopped_ = false;
};

} // namespace taskwire::tools
