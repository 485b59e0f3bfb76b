#pragma once

#include <common/console/stderr_buffer.hpp>
#include <common/io/output.hpp>

#include <chrono>
#include <string>
#include <string_view>

namespace taskwire::tools {

/// A line at the bottom of a terminal that is redrawn again and again, below ordinary messages.
/// Everything else for the same terminal must go through print(), or it would overwrite the line.
/// A background job draws no line, because that would erase what the user types.
/// It never waits for the terminal's reader: see stderr_buffer.
/// *Lifetimes*: the descriptor is borrowed; the destructor erases the line.
/// *Thread safety*: none.
/// *Errors*: write errors are ignored; there is no place to report them.
class redrawn_line {
  public:
    using clock = std::chrono::steady_clock;
    using formatter = stderr_buffer::formatter;
    static constexpr std::chrono::milliseconds interval{100};
    static constexpr std::size_t backlog_max = stderr_buffer::backlog_max;

    /// If not `enabled`, the line is never drawn, but messages are printed.
    redrawn_line(int descriptor, bool enabled)
        : to_(descriptor), descriptor_(descriptor), enabled_(enabled) {}
    redrawn_line(const redrawn_line&) = delete;
    redrawn_line& operator=(const redrawn_line&) = delete;
    ~redrawn_line() { erase(); }

    /// From now on the event loop writes what the terminal did not take at once.
    void attach(const asio::any_io_executor& executor) { to_.attach(executor); }
    /// Lets the event loop end even if text is still unread.
    void detach() { to_.detach(); }

    /// For its own message about lines that it has left out.
    void format_with(formatter format) { to_.format_with(format); }

    /// `other` writes to the same terminal. The line is erased before each of its writes, and is
    /// drawn below its output, even if that has no final newline. This object must outlive them.
    void share_terminal_with(output& other);

    /// For writers that can wait for the reader.
    stderr_buffer& buffer() { return to_; }

    bool enabled() const { return enabled_; }

    /// True if update() would draw: ask before you render a line for nothing.
    bool due(clock::time_point now) const;

    /// Draws `line` unless the last drawing is less than `interval` old.
    void update(std::string_view line, clock::time_point now);

    /// Writes whole lines (`text` ends in a newline) above the drawn one.
    void print(std::string_view text);

    /// Writes another program's output above the drawn line, and then adds a missing newline. If
    /// the line is not enabled, the bytes stay as they are.
    void forward(std::string_view bytes);

    /// Lets one other program redraw a line of its own with carriage returns. While such a line is
    /// unfinished, it takes the place of ours, and forward() adds no newline to it.
    void lend() { is_lent_ = enabled_; }
    /// Undoes lend(), and ends the other program's unfinished line.
    void reclaim();

    /// Removes the line, until the next update().
    void erase();

  private:
    bool is_shown();
    void write(std::string_view text);
    void follow_cursor(std::string_view bytes);

    stderr_buffer to_;
    int descriptor_;
    bool enabled_;
    bool ever_drawn_ = false;
    bool is_mid_line_ = false; // the cursor, after the other output's last write
    bool is_lent_ = false;
    bool is_displaced_ = false; // by the line that the other program redraws
    clock::time_point drawn_at_;
    std::string shown_; // "" = nothing is on the screen
};

} // namespace taskwire::tools
