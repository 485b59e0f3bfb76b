#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include <taskwire/proto/sasl.hpp>
#include <taskwire/table.hpp>

namespace taskwire::proto {

/// The options of a connection, with limits for what a peer can make us spend. The defaults are
/// safe against any peer and right for RabbitMQ.
struct connection_options {
    proto::credentials credentials;
    std::vector<std::string> mechanisms{"PLAIN"}; ///< in order of preference
    std::string virtual_host = "/";
    std::string connection_name; ///< shown by the broker's tools
    table client_properties;     ///< added to the ones we always send

    // What we ask for. The server's value wins when it is smaller.
    std::uint16_t channel_max = 2047;   ///< 0: the server's
    std::uint32_t frame_max = 131'072;  ///< bytes, 0: the server's; never below 8192
    std::chrono::seconds heartbeat{60}; ///< 0 to 65535; 0: the server's value

    // What a peer can make us spend.
    std::size_t header_size_max = std::size_t{1} << 20U;    ///< bytes of a method or header frame
    std::size_t message_size_max = std::size_t{128} << 20U; ///< bytes of a received body
    std::size_t table_depth_max = table_depth_max_default;  ///< nested tables and arrays
    std::size_t unsent_replies_max = 10'000; ///< answers that the peer asks for but does not read
    /// Acknowledgements that the peer has not read while it goes on delivering. RabbitMQ delivers
    /// no more than its largest prefetch, 65,535, before it reads one.
    std::size_t unsent_settlements_max = 200'000;
    /// Initial size in bytes. One read takes a prefetch of 256 small messages.
    std::size_t input_buffer_size = std::size_t{128} * 1024;

    // Deadlines; `milliseconds::max()` means no limit.
    std::chrono::milliseconds handshake_timeout{10'000};
    std::chrono::milliseconds request_timeout{30'000};
    std::chrono::milliseconds close_timeout{5'000};

    /// Epoch of the first channel; a client that reconnects goes on counting.
    std::uint64_t epoch_first = 1;

    /// Bytes of the login: the secret and the client's properties travel in one frame, before the
    /// two sides agree on a frame size. What the server takes by then we cannot know. RabbitMQ's
    /// `initial_frame_max` is 4,096 by default, from 4.1 on 8,192.
    std::size_t login_size_max = std::size_t{128} * 1024;
};

} // namespace taskwire::proto
