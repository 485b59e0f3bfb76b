#pragma once

#include <asio/any_io_executor.hpp>
#include <asio/posix/stream_descriptor.hpp>
#include <asio/signal_set.hpp>

#include <termios.h>

#include <cstddef>
#include <functional>
#include <optional>
#include <string>
#include <vector>

namespace taskwire::tools {

/// The terminal on stdout as a screen that is redrawn. It restores the terminal when it is closed,
/// when SIGQUIT ends the program, and while the program is suspended by Ctrl-Z.
/// *Lifetimes*: it must outlive the run of its event loop. *Thread safety*: none.
class full_screen {
  public:
    /// Returns the lines for a width and a height.
    using painter = std::function<std::vector<std::string>(std::size_t, std::size_t)>;

    /// `on_key` gets what is typed, if stdin is a terminal.
    full_screen(const asio::any_io_executor& executor, painter paint,
                std::function<void(char)> on_key);
    full_screen(const full_screen&) = delete;
    full_screen& operator=(const full_screen&) = delete;
    ~full_screen() { leave(); }

    void redraw() const;
    /// Lets the event loop end.
    void close();

  private:
    void enter();
    void leave();
    void await_signal();
    void await_key();

    painter paint_;
    std::function<void(char)> on_key_;
    asio::signal_set signals_;
    asio::posix::stream_descriptor keys_;
    std::optional<termios> saved_mode_; // of stdin
    bool is_entered_ = false;
    bool is_closed_ = false;
};

} // namespace taskwire::tools
