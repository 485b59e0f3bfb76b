#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string_view>

#include <taskwire/toolchain.hpp>

/// Always inlines a visitor: GCC's own limits at -O2 would leave a call for each field.
#if defined(_MSC_VER)
#define TASKWIRE_INLINE __forceinline
#else
#define TASKWIRE_INLINE __attribute__((always_inline)) inline
#endif

namespace taskwire {

/// Class and method number of a method, e.g. {60, 40} for basic.publish.
/// Source: AMQP 0-9-1, 2.3.5.1.
struct method_id {
    std::uint16_t class_id = 0;
    std::uint16_t method_number = 0;

    friend constexpr bool operator==(method_id, method_id) = default;

    /// Both numbers as the wire's 32 bits, for use in a switch.
    constexpr std::uint32_t packed() const {
        return (std::uint32_t{class_id} << 16) | method_number;
    }
};

/// The time that callers tell the machines, which never read a clock.
using time_point = std::chrono::steady_clock::time_point;
using duration = std::chrono::steady_clock::duration;

/// A deadline that never comes.
inline constexpr time_point never = time_point::max();

} // namespace taskwire
