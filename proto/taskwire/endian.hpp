#pragma once

#include <bit>
#include <concepts>
#include <cstddef>
#include <cstring>

#include <taskwire/types.hpp>

namespace taskwire::wire {

/// Converts between this machine's byte order and the network's, in either direction.
template <std::unsigned_integral Unsigned>
TASKWIRE_INLINE Unsigned network_order(Unsigned value) noexcept {
    if constexpr (std::endian::native == std::endian::big)
        return value;
    else
        return std::byteswap(value);
}

/// Reads an unsigned integer in network byte order. Needs sizeof(Unsigned) readable bytes.
template <std::unsigned_integral Unsigned>
TASKWIRE_INLINE Unsigned load(const char* from) noexcept {
    Unsigned value{};
    std::memcpy(&value, from, sizeof value);
    return network_order(value);
}

/// Writes an unsigned integer in network byte order and returns the place behind it.
template <std::unsigned_integral Unsigned>
TASKWIRE_INLINE char* store(char* to, Unsigned value) noexcept {
    value = network_order(value);
    std::memcpy(to, &value, sizeof value);
    return to + sizeof value;
}

} // namespace taskwire::wire
