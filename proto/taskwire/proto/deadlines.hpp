#pragma once

#include <cassert>
#include <optional>

#include <taskwire/proto/event.hpp>
#include <taskwire/proto/legality.hpp>
#include <taskwire/proto/ring.hpp>
#include <taskwire/proto/saturating.hpp>

namespace taskwire::proto {

/// The deadlines of a connection. It is told the time and reads no clock.
class deadlines {
  public:
    /// For a request's reply, or for a channel's close-ok: then `request` is 0.
    struct timer {
        time_point at;
        channel_id channel;
        request_id request = 0;
    };

    explicit deadlines(time_point now) : now_(now), last_received_(now), last_sent_(now) {}

    time_point now() const { return now_; } ///< as last told
    void pass(time_point now) { now_ = now; }
    void received(time_point now) {
        now_ = now;
        last_received_ = peer_time();
    }
    void sent(time_point now) { now_ = last_sent_ = now; }

    /// We read nothing from now on, or read again. In between nothing that the peer owes becomes
    /// late: its bytes, replies and close-oks.
    void set_reading(bool on, time_point now);

    /// Gives the handshake, or the closing, that much time from now on.
    void begin_phase(duration timeout) { phase_end_ = saturating_add(now_, timeout); }
    bool phase_is_late() const { return now_ >= phase_end_; }

    /// With an interval T, a heartbeat is due T/2 after our last bytes, and the peer is dead 2 T
    /// after its own. 0 turns both off. Source: AMQP 0-9-1, 4.2.7.
    void set_heartbeat(std::chrono::seconds interval) { heartbeat_ = interval; }
    std::chrono::seconds heartbeat() const { return heartbeat_; }
    bool heartbeat_is_due() const;
    bool peer_is_dead() const;
    /// When the peer's last bytes came. Time without reading does not count as its silence.
    time_point last_received() const { return last_received_ + unread_for_; }
    /// The same, if it has sent none for more than T; otherwise `never`.
    time_point peer_quiet_since(time_point now) const;

    /// Timers of a kind must have the same `timeout`: the first to start is then the first late.
    void expect_reply(channel_id channel, request_id request, duration timeout) {
        start(replies_, {saturating_add(peer_time(), timeout), channel, request});
    }
    void expect_close_ok(channel_id channel, duration timeout) {
        start(closes_, {saturating_add(peer_time(), timeout), channel});
    }
    std::optional<timer> pop_late_reply() { return pop_late(replies_); }
    std::optional<timer> pop_late_close_ok() { return pop_late(closes_); }
    /// Drops the timers in front of the first one for which `is_awaited` is true.
    template <class IsAwaited>
    void drop_replies_until(IsAwaited&& is_awaited) {
        while (!replies_.empty() && !is_awaited(replies_.front()))
            replies_.drop_front();
    }

    /// The earliest deadline in that state; `never` when there is none.
    time_point next(connection_state state) const;

  private:
    static void start(ring<timer>& timers, timer added) {
        assert(timers.empty() || timers.back().at <= added.at);
        timers.push_back(added);
    }
    std::optional<timer> pop_late(ring<timer>& timers) const;
    /// Time that counts for the peer: it stands still while we read nothing.
    time_point peer_time() const { return (is_reading_ ? now_ : stopped_at_) - unread_for_; }

    time_point now_;
    time_point phase_end_ = never;
    bool is_reading_ = true;
    time_point stopped_at_{};  ///< while not reading: since when
    duration unread_for_{};    ///< before that
    time_point last_received_; ///< in the peer's time, as all timers are
    time_point last_sent_;
    std::chrono::seconds heartbeat_{0};
    ring<timer> replies_;
    ring<timer> closes_;
};

} // namespace taskwire::proto
