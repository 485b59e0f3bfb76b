#include <common/process/line_merger.hpp>

#include <common/io/carriage_return.hpp>

#include <algorithm>
#include <utility>

namespace taskwire::tools {

void line_merger::feed(const source_ptr& from, std::string_view bytes) {
    if (long_ == nullptr || long_ == from) {
        pass_on(from, bytes);
        return next_turn();
    }
    from->held_ += bytes;
    if (from->held_.size() > held_max || bytes.contains('\n'))
        await_turn(from);
}

/// All lines that are complete; of a line that is not, what is too long to be held.
void line_merger::pass_on(const source_ptr& from, std::string_view bytes) {
    const bool is_redrawn = passes_redraws_ && ends_in_redrawn_line(bytes);
    // find() uses memchr, whereas rfind() would compare each byte of a long line in turn.
    const bool is_complete = !is_redrawn && bytes.contains('\n');
    if (!is_complete && !is_redrawn && long_ != from &&
        from->held_.size() + bytes.size() <= held_max) {
        from->held_ += bytes;
        return;
    }
    const std::string_view passed = is_complete ? bytes.substr(0, bytes.rfind('\n') + 1) : bytes;
    std::string_view rest = passed;
    if (!from->held_.empty()) {
        const std::string_view line_end =
            rest.substr(0, std::min(rest.find('\n'), rest.size()) + 1);
        from->held_ += line_end;
        rest.remove_prefix(line_end.size());
        pass_on_rest(*from);
    }
    if (!rest.empty())
        sink_(rest);
    from->held_ = bytes.substr(passed.size());
    long_ = is_complete ? nullptr : from;
}

void line_merger::pass_on_rest(source& from) {
    if (!from.held_.empty())
        sink_(std::exchange(from.held_, {}));
}

void line_merger::end(const source_ptr& from) {
    from->has_ended_ = true;
    if (long_ == nullptr || long_ == from) {
        pass_on_rest(*from);
        long_ = nullptr;
        next_turn();
    } else if (!from->held_.empty()) {
        await_turn(from);
    }
}

void line_merger::cut() {
    if (std::exchange(long_, nullptr) != nullptr) {
        sink_("\n");
        next_turn();
    }
}

void line_merger::await_turn(const source_ptr& from) {
    if (!std::exchange(from->is_waiting_, true))
        waiting_.push_back(from);
}

void line_merger::next_turn() {
    while (long_ == nullptr && !waiting_.empty()) {
        const source_ptr next = std::move(waiting_.front());
        waiting_.pop_front();
        next->is_waiting_ = false;
        pass_on(next, std::exchange(next->held_, {}));
        if (next->has_ended_) {
            pass_on_rest(*next);
            long_ = nullptr;
        }
        next->on_turn_();
    }
}

} // namespace taskwire::tools
