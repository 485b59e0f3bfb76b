#pragma once

#include <common/io/output.hpp>

#include <asio/any_io_executor.hpp>
#include <asio/steady_timer.hpp>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace taskwire::tools {

/// Buffers text for stderr. Writing never blocks: unread text is buffered up to backlog_max.
/// Further lines are dropped whole, and replaced by a notice that counts them. A writer that can
/// wait avoids losing lines by using has_room() and when_room().
/// *Lifetimes*: the descriptor is borrowed; the destructor gives a slow reader one second.
/// *Thread safety*: none.
/// *Errors*: write errors are ignored; there is no place to report them.
class stderr_buffer {
  public:
    using formatter = std::string (*)(std::string_view level, std::string_view text,
                                      std::string_view remedy);
    static constexpr std::size_t backlog_max = std::size_t{1} << 20U; // bytes
    /// Writers that can wait pause at this many unread bytes, and resume at half as many.
    static constexpr std::size_t high_water = backlog_max / 4;

    explicit stderr_buffer(int descriptor);
    stderr_buffer(const stderr_buffer&) = delete;
    stderr_buffer& operator=(const stderr_buffer&) = delete;
    ~stderr_buffer();

    /// From now on the event loop writes what the reader did not take at once.
    void attach(const asio::any_io_executor& executor);
    /// Lets the event loop end even if text is still unread. Cancels when_room().
    void detach();

    /// Sets the function that formats the notice about dropped lines.
    void format_with(formatter format) { format_ = format; }

    /// Writes a message of our own, which starts on a new line.
    void print(std::string_view message);
    /// Writes the next piece of another program's output, which may start or end inside a line.
    /// Once the start of a line is written, its rest is not dropped unless the backlog would exceed
    /// twice backlog_max.
    void forward(std::string_view bytes);
    /// Writes a control sequence for the terminal, which is never dropped.
    void control(std::string_view sequence) { out_.write_at_once(sequence); }

    /// The number of unread bytes.
    std::uint64_t pending() const { return out_.pending(); }

    /// False while writers should wait for the reader. A reader that keeps writers waiting for
    /// longer than wait_max() counts as stalled, and writers stop waiting until that reader has
    /// caught up.
    bool has_room() const { return pending() < high_water || is_stalled_ || !timer_; }
    /// Calls back from the event loop when has_room() may have become true.
    void when_room(std::function<void()> handler);

    std::chrono::milliseconds wait_max() const { return wait_max_; }
    /// The new limit also applies to a wait that is in progress.
    void set_wait_max(std::chrono::milliseconds limit);

  private:
    using clock = std::chrono::steady_clock;

    /// The state of the last line that was passed to forward().
    enum class line_state { complete, started, dropped };
    struct notice {
        std::uint64_t position; // the notice's byte offset in the stream of out_
        std::uint64_t line_count;
    };

    bool fits(std::string_view bytes) const { return pending() + bytes.size() <= backlog_max; }
    bool write_or_drop(std::string_view bytes);
    void continue_line(std::string_view bytes);
    void write_notice();
    void leave_rest_in_pipe();
    void on_taken();
    void start_timer();
    void on_timer();

    int descriptor_;
    output out_;
    formatter format_ = nullptr;
    line_state line_ = line_state::complete;
    std::uint64_t dropped_count_ = 0; // lines dropped since the last notice
    std::deque<notice> notices_;      // includes every notice that is still unread

    std::optional<asio::steady_timer> timer_; // set between attach() and detach()
    std::vector<std::function<void()>> waiters_;
    clock::time_point waiting_since_;
    std::chrono::milliseconds wait_max_{30'000};
    bool is_stalled_ = false;
};

} // namespace taskwire::tools
