#include <commands/worker/publish/failing_replies.hpp>

#include <cstddef>

namespace taskwire::tools::worker {

namespace {

constexpr std::size_t failing_queue_count_max = 1'000;
constexpr std::chrono::minutes outage_gap_min{5};

} // namespace

bool failing_replies::needs_check(const std::string& queue, time_point now,
                                  optional_timeout call_timeout) const {
    const auto found = queues_.find(queue);
    if (found == queues_.end() || found->second.state != queue_state::unchecked)
        return false;
    const auto waited = now - found->second.since;
    return waited >= timeouts_.full && waited < timeouts_.unavailable &&
           (!call_timeout || waited < *call_timeout);
}

void failing_replies::on_checked(const std::string& queue, bool is_available) {
    if (const auto found = queues_.find(queue); found != queues_.end())
        found->second.state = is_available ? queue_state::available : queue_state::unavailable;
}

refused_reply failing_replies::on_refused(const std::string& queue, time_point now,
                                          optional_timeout call_timeout) {
    if (queues_.size() == failing_queue_count_max && !queues_.contains(queue))
        queues_.clear();
    entry& failing = queues_.try_emplace(queue, entry{now}).first->second;
    if (now >= failing.expires_at)
        failing = entry{now};
    const auto waited = now - failing.since;
    const bool is_abandoned = call_timeout && waited >= *call_timeout;
    failing.expires_at = is_abandoned ? now + outage_gap_min : time_point::max();
    if (is_abandoned)
        return refused_reply::discard;
    const bool is_full = failing.state == queue_state::available;
    const auto timeout = is_full ? timeouts_.full : timeouts_.unavailable;
    return waited < timeout ? refused_reply::retry : refused_reply::fail;
}

} // namespace taskwire::tools::worker
