#include <taskwire/proto/deadlines.hpp>

#include <algorithm>

namespace taskwire::proto {

void deadlines::set_reading(bool on, time_point now) {
    now_ = now;
    if (on == is_reading_)
        return;
    if (on)
        unread_for_ += now - stopped_at_;
    else
        stopped_at_ = now;
    is_reading_ = on;
}

bool deadlines::heartbeat_is_due() const {
    return heartbeat_.count() != 0 && now_ - last_sent_ >= heartbeat_ / 2.0;
}

bool deadlines::peer_is_dead() const {
    return heartbeat_.count() != 0 && peer_time() - last_received_ >= 2 * heartbeat_;
}

time_point deadlines::peer_quiet_since(time_point now) const {
    const time_point received_at = last_received();
    const bool is_quiet = heartbeat_.count() != 0 && is_reading_ && now - received_at > heartbeat_;
    return is_quiet ? received_at : never;
}

std::optional<deadlines::timer> deadlines::pop_late(ring<timer>& timers) const {
    if (timers.empty() || timers.front().at > peer_time())
        return std::nullopt;
    return timers.pop_front();
}

time_point deadlines::next(connection_state state) const {
    if (state == connection_state::closed)
        return never;
    if (state == connection_state::closing)
        return phase_end_; // no heartbeats: nothing may follow connection.close but close-ok
    auto first = state == connection_state::open ? never : phase_end_;
    if (heartbeat_.count() != 0)
        first = std::min(first, last_sent_ + std::chrono::duration_cast<duration>(heartbeat_) / 2);
    if (!is_reading_)
        return first;
    if (heartbeat_.count() != 0)
        first = std::min(first, last_received_ + 2 * heartbeat_ + unread_for_);
    if (state == connection_state::open)
        for (const auto* timers : {&replies_, &closes_})
            if (!timers->empty())
                first = std::min(first, saturating_add(timers->front().at, unread_for_));
    return first;
}

} // namespace taskwire::proto
