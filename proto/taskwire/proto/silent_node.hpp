#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <set>

#include <taskwire/proto/event.hpp>
#include <taskwire/types.hpp>

namespace taskwire::proto {

/// Decides when a client leaves a node that confirms nothing. A node that is cut off from the
/// majority of its cluster still sends heartbeats, so only the missing confirms reveal it.
///
/// A node is silent when a fully written message has waited for its time limit (`patience`), and no
/// message on the connection was answered in that time. A message no longer counts once a later one
/// is answered, because then only its queue is slow.
///
/// Time does not count while the node sends no heartbeats either. Such a node is frozen, perhaps
/// with its whole site, and the heartbeat timeout decides how long the client waits for it.
///
/// The queue may lack a majority on every node. So the client tries each host once, and then stays
/// until a message is confirmed.
///
/// Call `on_check` every `check_interval` while `is_waiting`. No other input needs the time, so a
/// publish costs no reading of the clock.
class silent_node_detector {
  public:
    struct message {
        channel_id channel;
        std::uint64_t sequence = 0;
        std::uint64_t end_offset = 0; ///< of its last byte in the connection's output
        duration patience{};
    };
    struct connection_sample {
        std::uint64_t written_bytes = 0;
        /// No confirm can arrive: the broker has an alarm, or the client is not reading.
        bool is_held_up = false;
        /// Heartbeats are on, and no byte was read within the last interval.
        bool is_frozen = false;
    };

    explicit silent_node_detector(std::size_t host_count) : host_count_(host_count) {}

    void on_connected(std::size_t host);
    void on_published(const message& published);
    /// A nack shows that the node works, but only a confirm allows another round of the hosts.
    void on_settled(const event::settled& settled);
    void on_channel_closed(channel_id channel);
    /// Returns true if the client should drop the connection and go to the next host.
    [[nodiscard]] bool on_check(const connection_sample& connection, time_point now);

    bool is_waiting() const { return !messages_.empty() && may_leave(); }
    /// Needs `is_waiting`.
    duration check_interval() const;

  private:
    struct entry : message {
        bool is_written = false;
        duration silence{};
    };

    bool may_leave() const;

    std::size_t host_count_;
    std::size_t host_ = 0;
    std::set<std::size_t> silent_hosts_; ///< that were left since the last confirm
    std::deque<entry> messages_;         ///< published after the newest answered one, oldest first
    bool is_excused_ = false;            ///< the time since the last check does not count
    time_point checked_at_{};
};

} // namespace taskwire::proto
