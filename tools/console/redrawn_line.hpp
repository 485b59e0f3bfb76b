#pragma once

#include <io/output.hpp>

#include <chrono>
#include <cstdint>
#include <string>
#include <string_view>

namespace taskwire::tools {

/// A line at the bottom of a terminal that is redrawn again and again, below ordinary messages.
/// Everything else for the same terminal must go through print(), or it would overwrite the line.
/// While an event loop runs it never waits for the terminal's reader: it keeps unread text up to
/// backlog_max, leaves out further lines, and prints their number in their place.
/// *Lifetimes*: the descriptor is borrowed; the destructor erases the line, and gives a slow reader
/// one second.
/// *Thread safety*: none.
/// *Errors*: write errors are ignored; there is no place to report them.
class redrawn_line {
  public:
    using clock = std::chrono::steady_clock;
    using formatter = std::string (*)(std::string_view level, std::string_view text,
                                      std::string_view remedy);
    static constexpr std::chrono::milliseconds interval{100};
    static constexpr std::size_t backlog_max = std::size_t{1} << 20U; // bytes

    /// If not `enabled`, the line is never drawn, but messages are printed.
    redrawn_line(int descriptor, bool enabled) : to_(descriptor), enabled_(enabled) {}
    redrawn_line(const redrawn_line&) = delete;
    redrawn_line& operator=(const redrawn_line&) = delete;
    ~redrawn_line();

    /// From now on the event loop writes what the terminal did not take at once.
    void attach(const asio::any_io_executor& executor) { to_.attach(executor); }
    /// Lets the event loop end even if text is still unread.
    void detach() { to_.detach(); }

    /// For its own message about lines that it has left out.
    void format_with(formatter format) { format_ = format; }

    bool enabled() const { return enabled_; }

    /// True if update() would draw: ask before you render a line for nothing.
    bool due(clock::time_point now) const;

    /// Draws `line` unless the last drawing is less than `interval` old.
    void update(std::string_view line, clock::time_point now);

    /// Writes whole lines (`text` ends in a newline) above the drawn one.
    void print(std::string_view text);

    /// Removes the line, until the next update().
    void erase();

  private:
    void write(std::string_view bytes);

    output to_;
    formatter format_ = nullptr;
    std::uint64_t left_out_ = 0; // lines, since the last that was written
    bool enabled_;
    bool ever_drawn_ = false;
    clock::time_point drawn_at_;
    std::string shown_; // "" = nothing is on the screen
};

} // namespace taskwire::tools
