#include <common/console/stderr_buffer.hpp>

#include <common/console/journal.hpp>

#include <fcntl.h>

#include <algorithm>
#include <format>
#include <utility>

namespace taskwire::tools {

namespace {

constexpr std::chrono::seconds exit_wait_max{1};
constexpr std::size_t low_water = stderr_buffer::high_water / 2;

/// The default of /proc/sys/fs/pipe-max-size.
constexpr int pipe_size_max = 1 << 20;
/// The number of bytes that surely fit into a pipe of pipe_size_max. It is below half of that size,
/// because writing whole lines may leave the pipe's pages half empty.
constexpr std::size_t pipe_rest_max = std::size_t{448} * 1024;

std::uint64_t count_lines(std::string_view text) {
    return static_cast<std::uint64_t>(std::count(text.begin(), text.end(), '\n'));
}

/// Returns the text up to and including the first newline, or all of it if it has no newline.
std::string_view first_line_of(std::string_view text) {
    return text.substr(0, std::min(text.find('\n'), text.size()) + 1);
}

} // namespace

stderr_buffer::stderr_buffer(int descriptor) : descriptor_(descriptor), out_(descriptor) {
    out_.write_whole_lines();
    out_.on_taken([this] { on_taken(); });
    // A write error discards the pending text, which makes room just as reading does.
    out_.on_failure([this](std::error_code) { on_taken(); });
}

stderr_buffer::~stderr_buffer() {
    detach();
    write_notice();
    out_.finish(exit_wait_max);
    if (pending() > 0)
        leave_rest_in_pipe();
}

void stderr_buffer::attach(const asio::any_io_executor& executor) {
    out_.attach(executor);
    timer_.emplace(executor);
}

void stderr_buffer::detach() {
    out_.detach();
    timer_.reset();
    waiters_.clear();
}

// --- writing

void stderr_buffer::print(std::string_view message) {
    out_.flush();
    if (line_ == line_state::started && fits(message)) {
        out_.write("\n");
        line_ = line_state::complete;
    }
    write_or_drop(message);
}

void stderr_buffer::forward(std::string_view bytes) {
    out_.flush();
    if (line_ != line_state::complete) {
        const std::string_view rest_of_line = first_line_of(bytes);
        continue_line(rest_of_line);
        bytes.remove_prefix(rest_of_line.size());
    }
    if (bytes.empty())
        return;
    const bool is_written = write_or_drop(bytes);
    if (!bytes.ends_with('\n')) {
        line_ = is_written ? line_state::started : line_state::dropped;
        dropped_count_ += is_written ? 0 : 1;
    }
}

/// Returns false if the bytes were dropped.
bool stderr_buffer::write_or_drop(std::string_view bytes) {
    if (!fits(bytes)) {
        dropped_count_ += count_lines(bytes);
        return false;
    }
    write_notice();
    out_.write_at_once(bytes);
    return true;
}

void stderr_buffer::continue_line(std::string_view bytes) {
    if (line_ == line_state::started && pending() + bytes.size() > 2 * backlog_max) {
        out_.write_at_once("\n");
        line_ = line_state::dropped;
        ++dropped_count_;
    }
    if (line_ == line_state::started)
        out_.write_at_once(bytes);
    if (bytes.ends_with('\n'))
        line_ = line_state::complete;
}

void stderr_buffer::write_notice() {
    if (dropped_count_ == 0)
        return;
    if (line_ == line_state::started) {
        out_.write("\n");
        line_ = line_state::complete;
    }
    while (!notices_.empty() && notices_.front().position < out_.written())
        notices_.pop_front();
    const std::uint64_t count = std::exchange(dropped_count_, 0);
    notices_.push_back({out_.queued(), count});
    const std::string text = std::format("[{} lines dropped: they were not read in time]", count);
    out_.write_at_once(with_journal_priority(
        "warning", format_ != nullptr ? format_("warning", text, {}) : text + "\n"));
}

/// Enlarges the pipe and writes the unread text into it, because the reader may resume after this
/// process has exited. The pipe then has room for the end of the current line, for some more lines,
/// and for a notice that counts the lines that did not fit.
void stderr_buffer::leave_rest_in_pipe() {
    if (::fcntl(descriptor_, F_SETPIPE_SZ, pipe_size_max) < 0)
        return;
    const std::string_view rest = out_.unwritten();
    if (rest.size() > pipe_rest_max) {
        const std::size_t last_newline = rest.rfind('\n', pipe_rest_max);
        // True if the first line alone is longer than pipe_rest_max.
        const bool is_cut = last_newline == std::string_view::npos;
        const std::size_t kept = is_cut ? pipe_rest_max : last_newline + 1;
        dropped_count_ = count_lines(rest.substr(kept)) + (rest.ends_with('\n') ? 0 : 1);
        for (const notice& each : notices_)
            if (each.position >= out_.written() + kept)
                dropped_count_ += each.line_count - 1; // the notice itself was counted above
        out_.truncate(kept);
        line_ = is_cut ? line_state::started : line_state::complete;
        write_notice();
    }
    out_.flush();
}

// --- waiting for the reader

void stderr_buffer::when_room(std::function<void()> handler) {
    waiters_.push_back(std::move(handler));
    if (waiters_.size() == 1) {
        waiting_since_ = clock::now();
        start_timer();
    }
}

void stderr_buffer::set_wait_max(std::chrono::milliseconds limit) {
    wait_max_ = limit;
    if (!waiters_.empty())
        start_timer();
}

/// This may run inside print(), so the waiters are called later, from the timer.
void stderr_buffer::on_taken() {
    if (pending() > low_water)
        return;
    is_stalled_ = false;
    if (!waiters_.empty())
        start_timer();
}

void stderr_buffer::start_timer() {
    if (!timer_)
        return;
    timer_->expires_at(pending() > low_water ? waiting_since_ + wait_max_ : waiting_since_);
    timer_->async_wait([this](std::error_code cancelled) {
        if (!cancelled)
            on_timer();
    });
}

void stderr_buffer::on_timer() {
    if (waiters_.empty())
        return;
    is_stalled_ = pending() > low_water && clock::now() >= waiting_since_ + wait_max_;
    for (const auto& handler : std::exchange(waiters_, {}))
        handler();
}

} // namespace taskwire::tools
