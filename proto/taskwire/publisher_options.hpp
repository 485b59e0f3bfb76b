#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string_view>

#include <taskwire/enum_name.hpp>

namespace taskwire {

/// What happens to unconfirmed messages when the connection is lost. It matters only to a publisher
/// that outlives its connection: a client's.
enum class on_loss {
    report,        ///< their outcome is `unknown`
    publish_again, ///< they go out on the next connection; receivers may see them twice
    automatic,     ///< `publish_again` in a client, and `report` on a plain connection
};
std::string_view name_of(detail::name_tag, on_loss value);

/// Limits of a publisher.
struct publisher_options {
    std::size_t unconfirmed_count_max = 1'000;                  ///< messages
    std::size_t unconfirmed_bytes_max = std::size_t{16} << 20U; ///< bytes of bodies
    /// Bytes queued for the socket: above this a message waits, even if the window has room. More
    /// would cost memory and gain no speed.
    std::size_t unsent_bytes_max = std::size_t{2} << 20U;
    std::size_t waiting_count_max = 100'000;                ///< messages
    std::size_t waiting_bytes_max = std::size_t{64} << 20U; ///< bytes of bodies
    /// From the call to the broker's answer, including time spent waiting or blocked. With
    /// `publish_again`, time without a connection does not count. When none of a channel's
    /// unconfirmed messages is answered in time, a client's publisher goes on with another channel.
    /// Keep it above two heartbeat intervals, the time for which a dead host counts as connected.
    std::chrono::milliseconds confirm_timeout{150'000};
    /// `publish_again` keeps a copy of every unconfirmed message; the limits above bound it.
    taskwire::on_loss on_loss = taskwire::on_loss::automatic;
    /// How often a message is sent again after losses that it may have caused: the broker failed on
    /// a publish, or had answered none on that connection. Other losses are not counted, nor is
    /// the search for a message that the broker does not accept.
    std::uint32_t republish_max = 3;
    /// An outcome other than `confirmed` that is destroyed unread goes to the log, or else to
    /// stderr, and fails the next `close` of the publisher or its client.
    bool report_unread_failures = true;
};

} // namespace taskwire
