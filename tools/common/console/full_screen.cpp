#include <common/console/full_screen.hpp>

#include <common/io/descriptor.hpp>

#include <sys/ioctl.h>

#include <cerrno>
#include <csignal>
#include <fcntl.h>
#include <unistd.h>
#include <utility>

namespace taskwire::tools {

namespace {

// These switch to and from the alternate screen, and hide and show the cursor.
// Source: xterm's control sequences, DECSET 1049 and 25.
constexpr std::string_view enter_sequence = "\x1b[?1049h\x1b[?25l";
constexpr std::string_view leave_sequence = "\x1b[?25h\x1b[?1049l";

} // namespace

/// Keys are read from /dev/tty, opened anew, because Asio would make the shared stdin non-blocking.
full_screen::full_screen(const asio::any_io_executor& executor, painter paint,
                         std::function<void(char)> on_key)
    : paint_(std::move(paint)),
      on_key_(std::move(on_key)),
      signals_(executor, SIGWINCH, SIGTSTP, SIGQUIT),
      keys_(executor) {
    if (::isatty(STDIN_FILENO) == 1) {
        std::error_code no_keys;
        keys_.assign(::open("/dev/tty", O_RDONLY | O_NONBLOCK | O_CLOEXEC), no_keys);
    }
    enter();
    await_signal();
    await_key();
}

void full_screen::enter() {
    if (termios mode{}; keys_.is_open() && ::tcgetattr(STDIN_FILENO, &mode) == 0) {
        saved_mode_ = mode;
        mode.c_lflag &= ~static_cast<tcflag_t>(ICANON | ECHO);
        mode.c_cc[VMIN] = 1;
        ::tcsetattr(STDIN_FILENO, TCSANOW, &mode);
    }
    is_entered_ = write_all(STDOUT_FILENO, enter_sequence);
}

void full_screen::leave() {
    if (std::exchange(is_entered_, false))
        write_all(STDOUT_FILENO, leave_sequence);
    if (const std::optional<termios> mode = std::exchange(saved_mode_, std::nullopt))
        ::tcsetattr(STDIN_FILENO, TCSANOW, &*mode);
}

void full_screen::close() {
    is_closed_ = true;
    signals_.cancel();
    signals_.clear();
    std::error_code ignored;
    keys_.close(ignored);
    leave();
}

/// Each line is erased before it is written: erasing afterwards would also clear the last column of
/// a full line.
void full_screen::redraw() const {
    if (!is_entered_)
        return;
    winsize size{};
    if (::ioctl(STDOUT_FILENO, TIOCGWINSZ, &size) != 0 || size.ws_col == 0 || size.ws_row == 0)
        size = {.ws_row = 24, .ws_col = 80, .ws_xpixel = 0, .ws_ypixel = 0};
    std::vector<std::string> lines = paint_(size.ws_col, size.ws_row);
    lines.resize(size.ws_row);
    std::string text = "\x1b[H";
    for (const std::string& each : lines)
        text.append(&each == &lines.front() ? "" : "\r\n").append("\x1b[K").append(each);
    write_all(STDOUT_FILENO, text);
}

void full_screen::await_signal() {
    signals_.async_wait([this](std::error_code cancelled, int number) {
        if (cancelled || is_closed_)
            return;
        if (number == SIGQUIT) {
            close(); // this also restores the signal's default action
            std::raise(SIGQUIT);
        } else if (number == SIGTSTP) {
            leave();
            std::raise(SIGSTOP);
            enter();
        }
        redraw();
        await_signal();
    });
}

void full_screen::await_key() {
    keys_.async_wait(asio::posix::stream_descriptor::wait_read, [this](std::error_code closed) {
        char key = 0;
        const ssize_t count = closed || is_closed_ ? 0 : ::read(keys_.native_handle(), &key, 1);
        if (count == 0 || (count < 0 && errno != EAGAIN && errno != EINTR))
            return;
        await_key();
        if (count == 1)
            on_key_(key);
    });
}

} // namespace taskwire::tools
