#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string_view>

namespace taskwire::tools::bench {

/// The beginning of every body: the message's run, producer and number, and when it was due. One
/// process writes and reads it, so it has the machine's byte order.
struct stamp {
    using clock = std::chrono::steady_clock;

    std::uint32_t run = 0; // random: distinguishes our messages from others
    std::uint32_t producer = 0;
    std::uint64_t sequence = 0; // of the producer, from 0
    clock::time_point due;
};

inline constexpr std::size_t stamp_size = 24; // bytes

/// `body` has at least stamp_size bytes.
void write_stamp(const stamp& from, std::span<char> body);

/// Nothing if the body is too short to hold one.
std::optional<stamp> read_stamp(std::string_view body);

} // namespace taskwire::tools::bench
