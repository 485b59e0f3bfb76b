#include <taskwire/proto/silent_node.hpp>

#include <algorithm>
#include <chrono>
#include <iterator>
#include <utility>

namespace taskwire::proto {

void silent_node_detector::on_connected(std::size_t host) {
    host_ = host;
    messages_.clear();
}

void silent_node_detector::on_published(const message& published) {
    messages_.push_back({published});
}

void silent_node_detector::on_settled(const event::settled& settled) {
    is_excused_ = true;
    if (!settled.nacked)
        silent_hosts_.clear();
    auto first_kept = messages_.begin();
    for (auto each = messages_.begin(); each != messages_.end(); ++each) {
        if (each->channel != settled.channel)
            continue;
        if (each->sequence <= settled.last)
            first_kept = std::next(each);
        if (each->sequence >= settled.last)
            break;
    }
    messages_.erase(messages_.begin(), first_kept);
}

void silent_node_detector::on_channel_closed(channel_id channel) {
    std::erase_if(messages_, [channel](const entry& each) { return each.channel == channel; });
}

/// A late check counts for two intervals at most: the process was stalled, and the confirms may be
/// waiting in its socket. While the node looks frozen, the measured silence is paused but not
/// reset, because a node that is cut off from its cluster can also send a heartbeat late.
bool silent_node_detector::on_check(const connection_sample& connection, time_point now) {
    if (!is_waiting())
        return false;
    const duration elapsed = std::min(now - std::exchange(checked_at_, now), 2 * check_interval());
    const duration counted = connection.is_frozen ? duration::zero() : elapsed;
    const bool is_silent =
        !std::exchange(is_excused_, connection.is_held_up) && !connection.is_held_up;
    bool is_overdue = false;
    for (entry& each : messages_) {
        each.silence = is_silent && each.is_written ? each.silence + counted : duration::zero();
        each.is_written = each.end_offset <= connection.written_bytes;
        is_overdue =
            is_overdue || (each.silence > duration::zero() && each.silence >= each.patience);
    }
    if (is_overdue)
        silent_hosts_.insert(host_);
    return is_overdue;
}

duration silent_node_detector::check_interval() const {
    constexpr int checks_per_patience = 16;
    return std::clamp<duration>(messages_.front().patience / checks_per_patience,
                                std::chrono::milliseconds{10}, std::chrono::milliseconds{500});
}

/// The client comes back to a host that it has left if the others are unreachable.
bool silent_node_detector::may_leave() const {
    return silent_hosts_.size() + 1 < host_count_ && !silent_hosts_.contains(host_);
}

} // namespace taskwire::proto
