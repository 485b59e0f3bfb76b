#pragma once

#include <chrono>
#include <cstddef>

#include <taskwire/toolchain.hpp>

namespace taskwire {

/// Limits of an `rpc_client`.
struct rpc_options {
    /// From `call` to the reply, including time without a connection.
    std::chrono::milliseconds call_timeout{30'000};
    /// A request without an `expiration` gets the time that its call has left: the broker then
    /// drops what nobody waits for.
    bool requests_expire = true;
    /// Calls that have not ended; a further one fails with errc::window_full.
    std::size_t call_count_max = 100'000;
    /// Bytes queued for the socket: above this a request waits.
    std::size_t unsent_bytes_max = std::size_t{2} << 20U;
    /// Bytes of the bodies that wait; one of any size may. Above it: errc::window_full.
    std::size_t waiting_bytes_max = std::size_t{64} << 20U;
};

} // namespace taskwire
