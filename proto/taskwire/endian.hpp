#pragma once

#include <bit>
#include <concepts>
#include <cstddef>
#include <cstdlib>
#include <cstring>

#include <taskwire/types.hpp>

namespace taskwire::wire {

/// C++23's std::byteswap.
template <std::unsigned_integral Unsigned>
TASKWIRE_INLINE Unsigned byteswap(Unsigned value) noexcept {
#if defined(_MSC_VER)
    if constexpr (sizeof value == 2)
        value = _byteswap_ushort(value);
    else if constexpr (sizeof value == 4)
        value = _byteswap_ulong(value);
    else if constexpr (sizeof value == 8)
        value = _byteswap_uint64(value);
#else
    if constexpr (sizeof value == 2)
        value = __builtin_bswap16(value);
    else if constexpr (sizeof value == 4)
        value = __builtin_bswap32(value);
    else if constexpr (sizeof value == 8)
        value = __builtin_bswap64(value);
#endif
    return value;
}

/// Converts between this machine's byte order and the network's, in either direction.
template <std::unsigned_integral Unsigned>
TASKWIRE_INLINE Unsigned network_order(Unsigned value) noexcept {
    if constexpr (std::endian::native == std::endian::big)
        return value;
    else
        return byteswap(value);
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
