#pragma once

#include <cstdint>

#include <taskwire/toolchain.hpp>

namespace taskwire {

/// What a connection has done so far, or a client on all its connections; all as of one instant.
struct counters {
    std::uint64_t published = 0; ///< messages queued for the socket, each repetition too
    // Outcomes of publishers.
    std::uint64_t confirmed = 0;
    std::uint64_t returned = 0;
    std::uint64_t nacked = 0;
    std::uint64_t unknown = 0;
    std::uint64_t refused = 0;
    std::uint64_t in_flight = 0;      ///< at present: published, and their confirms are due
    std::uint64_t delivered = 0;      ///< to consumers, and by basic.get
    std::uint64_t unacknowledged = 0; ///< at present: delivered, and not settled
    std::uint64_t bytes_sent = 0;     ///< of AMQP, without what TLS adds
    std::uint64_t bytes_received = 0;
    std::uint64_t reconnects = 0; ///< connections that were restored
    std::uint64_t repeated = 0;   ///< outcomes with `may_be_duplicated`
};

} // namespace taskwire
