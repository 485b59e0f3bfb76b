#include <commands/worker/publish/failing_replies.hpp>

#include <cstddef>

namespace taskwire::tools::worker {

namespace {

constexpr std::size_t failing_queue_count_max = 1'000;

} // namespace

bool failing_replies::needs_check(const std::string& queue, time_point now) const {
    const auto found = queues_.find(queue);
    if (found == queues_.end() || found->second.state != queue_state::unchecked)
        return false;
    const auto waited = now - found->second.since;
    return waited >= timeouts_.full && waited < timeouts_.unavailable;
}

void failing_replies::on_checked(const std::string& queue, bool is_available) {
    if (const auto found = queues_.find(queue); found != queues_.end())
        found->second.state = is_available ? queue_state::available : queue_state::unavailable;
}

bool failing_replies::on_refused(const std::string& queue, time_point now) {
    if (queues_.size() == failing_queue_count_max && !queues_.contains(queue))
        queues_.clear();
    const entry& failing = queues_.try_emplace(queue, entry{now}).first->second;
    const bool is_full = failing.state == queue_state::available;
    return now - failing.since < (is_full ? timeouts_.full : timeouts_.unavailable);
}

} // namespace taskwire::tools::worker
