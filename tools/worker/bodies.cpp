#include <worker/bodies.hpp>

#include <task_format/task_line.hpp>

#include <algorithm>
#include <string_view>
#include <utility>

namespace taskwire::tools::worker {

namespace {

/// Smaller writes cost more time, larger ones only memory.
constexpr std::size_t piece_size_max = std::size_t{256} << 10U;

} // namespace

void bodies::write(scheduling::delivery_number task, const std::shared_ptr<const delivery>& message) {
    if (!waiting_.empty() || !pass(task, *message))
        waiting_.push_back({task, message});
    await_output();
}

void bodies::forget(scheduling::delivery_number task) {
    if (const auto found = std::ranges::find(passed_, task, &passed_body::task);
        found != passed_.end())
        passed_.erase(found);
    else if (offset_ > 0 && waiting_.front().task == task)
        waiting_.front().task = forgotten;
    else
        std::erase_if(waiting_, [task](const waiting_body& each) { return each.task == task; });
}

/// Gives the output one piece, if it has room. True if that was the last.
bool bodies::pass(scheduling::delivery_number task, const delivery& message) {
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
    if (task != forgotten)
        passed_.push_back({task, out_.queued()});
    return true;
}

void bodies::await_output() {
    if (!std::exchange(is_awaiting_, true))
        out_.when_written([this] { on_written(); });
}

void bodies::on_written() {
    is_awaiting_ = false;
    std::vector<scheduling::delivery_number> written;
    written.reserve(passed_.size());
    for (; !passed_.empty() && passed_.front().end <= out_.written(); passed_.pop_front())
        written.push_back(passed_.front().task);
    // The end of a long one is told before others begin.
    for (bool is_long = false; !is_long && !waiting_.empty(); waiting_.pop_front()) {
        is_long = offset_ > 0;
        if (!pass(waiting_.front().task, *waiting_.front().message))
            break;
    }
    if (!waiting_.empty() || !passed_.empty())
        await_output();
    on_written_(written);
}

} // namespace taskwire::tools::worker
