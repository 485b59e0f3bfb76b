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

/// A full-screen display on the terminal at stdout. The terminal's state is restored on close(),
/// when SIGQUIT ends the program, and while the program is suspended by Ctrl-Z.
/// *Lifetimes*: the object must outlive the run of its event loop. *Thread safety*: none.
class full_screen {
  public:
    /// Returns the lines to display, given the terminal's width and height.
    using painter = std::function<std::vector<std::string>(std::size_t, std::size_t)>;

    /// `on_key` gets what is typed, if stdin is a terminal.
    full_screen(const asio::any_io_executor& executor, painter paint,
                std::function<void(char)> on_key);
    full_screen(const full_screen&) = delete;
    full_screen& operator=(const full_screen&) = delete;
    ~full_screen() { leave(); }

    void redraw() const;
    /// Restores the terminal and stops waiting for keys and signals, so that the event loop can
    /// end.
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
    std::optional<termios> saved_mode_; // the terminal settings of stdin before enter()
    bool is_entered_ = false;
    bool is_closed_ = false;
};

} // namespace taskwire::tools
