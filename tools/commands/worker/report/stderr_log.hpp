#pragma once

#include <common/console/stderr_buffer.hpp>

#include <taskwire/asio.hpp>

#include <chrono>
#include <cstddef>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

namespace taskwire::tools::worker {

/// Once the worker stops, it waits at most this long for the reader of the JSON log.
constexpr std::chrono::seconds log_wait_at_stop{3};

/// Turns one command's stderr into records of the JSON log, as fast as the log's reader takes them.
/// A record can be a hundred times as large as its line, so this class buffers lines instead of
/// records.
/// *Lifetimes*: the buffer is borrowed. *Thread safety*: none; everything on the strand.
class stderr_log : public std::enable_shared_from_this<stderr_log> {
  public:
    using line_function = std::function<void(std::string)>;

    /// `log_line` writes a line's record to `log`; a line above 64 KiB comes in parts. `on_room` is
    /// called when is_waiting() has become false.
    stderr_log(strand executor, stderr_buffer& log, line_function log_line,
               std::function<void()> on_room)
        : strand_(std::move(executor)),
          log_(log),
          log_line_(std::move(log_line)),
          on_room_(std::move(on_room)) {}

    void take(std::string_view bytes);
    /// Call it when the command has ended. Logs the last line even if it lacks a newline.
    void end();

    /// True while lines wait for the reader; the command should wait, too.
    bool is_waiting() const { return is_waiting_; }
    /// Calls back once all lines are in the log, which may be at once. Call it after end().
    void when_logged(std::function<void()> handler);
    /// Stops waiting for the log's reader, so the log may drop lines from now on. Cancels the
    /// callback of when_logged().
    void stop_waiting();

  private:
    using clock = std::chrono::steady_clock;

    bool may_wait() const;
    void log_lines();
    void resume();

    strand strand_;
    stderr_buffer& log_;
    line_function log_line_;
    std::function<void()> on_room_;
    std::function<void()> on_logged_;
    std::string unlogged_;
    std::optional<clock::time_point> ended_at_;
    bool is_waiting_ = false;
    bool has_stopped_waiting_ = false;
};

} // namespace taskwire::tools::worker
