#include <commands/worker/runners/body_writer.hpp>

#include <common/task_format/task_line.hpp>

#include <algorithm>
#include <string_view>
#include <utility>

namespace taskwire::tools::worker {

namespace {

/// Smaller writes cost more time, larger ones only memory.
constexpr std::size_t piece_size_max = std::size_t{256} << 10U;

} // namespace

void body_writer::write(std::size_t slot, const std::shared_ptr<const delivery>& message) {
    if (!waiting_.empty() || !pass(slot, *message))
        waiting_.push_back({slot, message});
    await_output();
}

bool body_writer::forget(std::size_t slot) {
    if (const auto found = std::ranges::find(passed_, slot, &passed_body::slot);
        found != passed_.end()) {
        passed_.erase(found);
        return true;
    }
    if (offset_ > 0 && waiting_.front().slot == slot) {
        waiting_.front().slot = forgotten;
        return true;
    }
    return std::erase_if(waiting_, [slot](const waiting_body& each) { return each.slot == slot; }) >
           0;
}

/// Gives the output one piece, if it has room. True if that was the last.
bool body_writer::pass(std::size_t slot, const delivery& message) {
    if (out_.pending() >= piece_size_max)
        return false;
    if (as_json_ && offset_ == 0) {
        line_.clear();
        append_task_line(line_, message);
    }
    const std::string_view rest = (as_json_ ? line_ : message.body()).substr(offset_);
    out_.write(rest.substr(0, piece_size_max));
    offset_ = rest.size() > piece_size_max ? offset_ + piece_size_max : 0;
    if (offset_ > 0)
        return false;
    out_.write(std::string_view(&terminator_, 1));
    if (slot != forgotten)
        passed_.push_back({slot, out_.queued()});
    return true;
}

void body_writer::await_output() {
    if (!std::exchange(is_awaiting_, true))
        out_.when_written([this] { on_written(); });
}

void body_writer::on_written() {
    is_awaiting_ = false;
    std::vector<std::size_t> written;
    written.reserve(passed_.size());
    for (; !passed_.empty() && passed_.front().end <= out_.written(); passed_.pop_front())
        written.push_back(passed_.front().slot);
    // The end of a long one is told before others begin.
    for (bool is_long = false; !is_long && !waiting_.empty(); waiting_.pop_front()) {
        is_long = offset_ > 0;
        if (!pass(waiting_.front().slot, *waiting_.front().message))
            break;
    }
    if (!waiting_.empty() || !passed_.empty())
        await_output();
    on_written_(written);
}

} // namespace taskwire::tools::worker
