#include <console/redrawn_line.hpp>

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace taskwire::tools {

namespace {

constexpr std::string_view erase_sequence = "\r\x1b[K";
constexpr std::chrono::seconds last_patience{1};

} // namespace

redrawn_line::~redrawn_line() {
    erase();
    if (left_out_ > 0)
        write({});
    to_.finish(last_patience);
}

/// While messages are unread there is no update: its numbers would be old when they are read.
bool redrawn_line::due(clock::time_point now) const {
    return enabled_ && to_.pending() == 0 && (!ever_drawn_ || now - drawn_at_ >= interval);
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
    if (shown_.empty()) {
        write(text);
        return;
    }
    // In one write, so that the terminal never shows the state in between.
    write(std::string(erase_sequence) + std::string(text) + shown_);
}

void redrawn_line::erase() {
    if (!shown_.empty()) {
        shown_.clear();
        write(erase_sequence);
    }
}

void redrawn_line::write(std::string_view bytes) {
    to_.flush();
    if (to_.pending() + bytes.size() > backlog_max) {
        left_out_ += static_cast<std::uint64_t>(std::count(bytes.begin(), bytes.end(), '\n'));
        return;
    }
    if (const std::uint64_t count = std::exchange(left_out_, 0); count > 0) {
        const std::string gap = fmt::format("[{} lines left out: nobody read them in time]", count);
        to_.write_at_once(format_ != nullptr ? format_("warning", gap, {}) : gap + "\n");
    }
    to_.write_at_once(bytes);
}

} // namespace taskwire::tools
