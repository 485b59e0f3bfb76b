#pragma once

#include <common/console/reporter.hpp>
#include <common/console/terminal.hpp>

#include <asio/steady_timer.hpp>

#include <chrono>
#include <cstddef>
#include <functional>
#include <string>

namespace taskwire::tools {

/// A tool's progress on stderr: the redrawn line of a terminal, or a plain line now and then.
/// *Lifetimes*: the reporter is borrowed.
/// *Thread safety*: none.
class status_ticker {
  public:
    /// Makes the line for so many columns; "" if there is nothing to show.
    using renderer = std::function<std::string(std::size_t width)>;
    struct pace {
        bool is_plain = false; // lines are wanted although none is redrawn
        std::chrono::milliseconds plain_interval{0};
        std::size_t plain_width = 80;
        std::chrono::milliseconds redraw_interval = redrawn_line::interval;
    };

    status_ticker(const asio::any_io_executor& executor, reporter& say)
        : say_(say), timer_(executor) {}

    /// Shows a line at once, and further ones until stop().
    void start(const pace& how, renderer render);
    void stop() {
        timer_.cancel();
        is_stopped_ = true;
    }

  private:
    reporter& say_;
    asio::steady_timer timer_;
    bool is_stopped_ = false;
};

} // namespace taskwire::tools
