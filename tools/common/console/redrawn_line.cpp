#include <common/console/redrawn_line.hpp>

#include <common/io/carriage_return.hpp>

#include <unistd.h>

#include <utility>

namespace taskwire::tools {

namespace {

constexpr std::string_view erase_sequence = "\r\x1b[K";

bool is_in_background(int terminal) {
    const pid_t foreground = ::tcgetpgrp(terminal); // fails unless it is the controlling terminal
    return foreground > 0 && foreground != ::getpgrp();
}

} // namespace

void redrawn_line::share_terminal_with(output& other) {
    other.before_write([this] { erase(); });
    other.after_write([this](std::string_view bytes) { follow_cursor(bytes); });
}

void redrawn_line::follow_cursor(std::string_view bytes) {
    const bool is_same_line = !bytes.contains('\n');
    is_displaced_ = is_lent_ && ((is_displaced_ && is_same_line) || ends_in_redrawn_line(bytes));
    is_mid_line_ = !bytes.ends_with('\n');
}

/// The line is not updated while earlier output is still unread, because its numbers would be stale
/// by the time they are displayed.
bool redrawn_line::due(clock::time_point now) const {
    return enabled_ && !is_displaced_ && to_.pending() == 0 &&
           (!ever_drawn_ || now - drawn_at_ >= interval) && !is_in_background(descriptor_);
}

void redrawn_line::update(std::string_view line, clock::time_point now) {
    if (!due(now))
        return;
    ever_drawn_ = true;
    drawn_at_ = now;
    shown_ = line;
    write(std::string(erase_sequence) + shown_);
}

void redrawn_line::print(std::string_view text) {
    // `text` may be dropped, and the notice about dropped lines must not be appended to the drawn
    // line.
    if (to_.pending() > 0)
        erase();
    if (!is_shown()) {
        write(text);
        return;
    }
    // In one write, so that the terminal never shows the state in between.
    write(std::string(erase_sequence) + std::string(text) + shown_);
}

void redrawn_line::forward(std::string_view bytes) {
    if (!enabled_) {
        to_.forward(bytes);
    } else if (is_displaced_ || (is_lent_ && ends_in_redrawn_line(bytes))) {
        erase();
        is_displaced_ ? to_.print(bytes) : write(bytes);
        follow_cursor(bytes);
    } else if (bytes.ends_with('\n')) {
        print(bytes);
    } else {
        print(std::string(bytes) + "\n");
    }
}

void redrawn_line::reclaim() {
    is_lent_ = false;
    if (is_displaced_)
        write({});
}

/// After Ctrl-Z and `bg`, the last line of the screen belongs to the shell.
bool redrawn_line::is_shown() {
    if (!shown_.empty() && is_in_background(descriptor_))
        shown_.clear();
    return !shown_.empty();
}

void redrawn_line::erase() {
    if (is_shown()) {
        shown_.clear();
        to_.control(erase_sequence);
    }
}

void redrawn_line::write(std::string_view text) {
    is_displaced_ = false;
    if (std::exchange(is_mid_line_, false))
        to_.control("\n");
    to_.print(text);
}

} // namespace taskwire::tools
