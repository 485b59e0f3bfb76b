#include <commands/worker/report/stderr_log.hpp>

#include <common/process/line_merger.hpp>

#include <asio/post.hpp>

#include <algorithm>

namespace taskwire::tools::worker {

void stderr_log::take(std::string_view bytes) {
    unlogged_ += bytes;
    if (!is_waiting_)
        log_lines();
}

void stderr_log::end() {
    ended_at_ = clock::now();
    if (!unlogged_.empty() && !unlogged_.ends_with('\n'))
        take("\n");
}

void stderr_log::when_logged(std::function<void()> handler) {
    if (is_waiting_)
        on_logged_ = std::move(handler);
    else
        handler();
}

void stderr_log::stop_waiting() {
    has_stopped_waiting_ = true;
    on_logged_ = nullptr;
    resume();
}

/// True if lines may still wait for the log's reader. During a stop, the lines of a command that
/// has ended wait only for a limited time, so that a slow reader cannot hold up the exit. --timeout
/// and --drain-timeout do not cover this case: they limit only a running command.
bool stderr_log::may_wait() const {
    const bool is_stopping = log_.wait_max() <= log_wait_at_stop;
    const bool is_overdue =
        is_stopping && ended_at_ && clock::now() >= *ended_at_ + log_.wait_max();
    return !has_stopped_waiting_ && !is_overdue;
}

void stderr_log::log_lines() {
    constexpr std::size_t part_size_max = line_merger::held_max;
    std::string_view rest = unlogged_;
    while (true) {
        const std::size_t newline = rest.substr(0, part_size_max + 1).find('\n');
        const bool is_whole = newline != std::string_view::npos;
        if (!is_whole && rest.size() <= part_size_max)
            break;
        is_waiting_ = !log_.has_room() && may_wait();
        if (is_waiting_)
            break;
        log_line_(std::string(rest.substr(0, std::min(newline, part_size_max))));
        rest.remove_prefix(is_whole ? newline + 1 : part_size_max);
    }
    unlogged_.erase(0, unlogged_.size() - rest.size());
    if (!is_waiting_)
        return;
    log_.when_room([executor = strand_, weak = weak_from_this()] {
        asio::post(executor, [weak] {
            if (const auto self = weak.lock())
                self->resume();
        });
    });
}

void stderr_log::resume() {
    if (!std::exchange(is_waiting_, false))
        return;
    log_lines();
    if (is_waiting_)
        return;
    on_room_();
    if (on_logged_)
        std::exchange(on_logged_, nullptr)();
}

} // namespace taskwire::tools::worker
