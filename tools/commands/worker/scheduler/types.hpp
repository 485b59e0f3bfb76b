#pragma once

#include <taskwire/proto/growing_pause.hpp>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <limits>
#include <optional>

namespace taskwire::tools::scheduling {

using time_point = std::chrono::steady_clock::time_point;
inline constexpr time_point never = time_point::max();

using backoff = proto::growing_pause;

/// A count without a limit. The value can be multiplied by a batch size without overflow.
inline constexpr std::uint64_t unlimited = std::numeric_limits<std::uint32_t>::max();

/// The most tasks that one consumer can ask for: basic.qos has 16 bits, and 0 means no limit.
inline constexpr std::uint64_t consumer_prefetch_max = std::numeric_limits<std::uint16_t>::max();

/// Identifies a delivery, and the task that it brought. Numbers grow and are never reused.
using delivery_number = std::uint64_t;

/// How a delivery reached the worker.
struct origin {
    std::size_t queue = 0;
    std::optional<std::size_t> consumer = {}; // empty if the task was fetched
    std::uint64_t fetch_channel = 0;          // identifies the channel of a fetched task
    bool is_probe = false;                    // see action::fetch::is_probe

    friend bool operator==(const origin&, const origin&) = default;
};

/// a - b, but not below zero.
constexpr std::uint64_t saturating_sub(std::uint64_t a, std::uint64_t b) {
    return a > b ? a - b : 0;
}

} // namespace taskwire::tools::scheduling
