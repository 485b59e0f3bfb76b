#pragma once

#include <cstdint>

namespace taskwire::detail {

// The upper half of a channel's epoch is the number of its connection in the process, from 1.

constexpr std::uint64_t first_epoch_of(std::uint64_t connection_number) {
    return (connection_number << 32U) + 1;
}

/// Returns 0 for the epoch of a delivery that a program has constructed.
constexpr std::uint64_t connection_number_of(std::uint64_t epoch) {
    return epoch >> 32U;
}

} // namespace taskwire::detail
