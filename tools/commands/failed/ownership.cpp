#include <commands/failed/ownership.hpp>

#include <common/task_format/task_parser.hpp>
#include <queues/browse/dead_letters.hpp>

#include <algorithm>
#include <vector>

namespace taskwire::tools::failed {

void ownership::assume_shared() {
    is_shared_ = true;
    sample_left_ = 0;
}

void ownership::on_message(const delivery& message) {
    if (sample_left_ == 0)
        return;
    --sample_left_;
    if (is_own(message))
        assume_shared();
}

bool ownership::can_judge(const delivery& message) const {
    return sample_left_ == 0 || skips(message) || other_source_of(message).empty();
}

bool ownership::skips(const delivery& message) const {
    return (is_shared_ || !source_queue_of(message).empty()) && !other_source_of(message).empty();
}

std::string ownership::other_source_of(const delivery& message) const {
    if (is_own(message))
        return {};
    const std::string worker_queue = source_queue_of(message);
    const std::vector<std::string> sources = browse::source_queues_of(message);
    return worker_queue.empty() && !sources.empty() ? sources.front() : worker_queue;
}

bool ownership::is_own(const delivery& message) const {
    return source_queue_of(message) == queue_ ||
           std::ranges::count(browse::source_queues_of(message), queue_) > 0;
}

} // namespace taskwire::tools::failed
