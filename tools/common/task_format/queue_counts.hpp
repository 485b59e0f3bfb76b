#pragma once

#include <cstdint>

namespace taskwire::tools {

/// What a passive declaration says of a queue.
struct queue_counts {
    std::uint32_t ready = 0; // messages that nobody has taken
    std::uint32_t consumers = 0;
    /// False if only the declaration says so: see queue_survey. True in its answers, unless the
    /// user may not read the queue.
    bool is_proven = false;
};

/// True if the queue may hold messages all the same. A quorum queue without a leader says that it
/// has no messages and no consumers, and so does one whose leader is busy for 250 ms
/// (rabbit_quorum_queue.erl, stat).
constexpr bool may_lack_leader(const queue_counts& counts) {
    return counts.ready == 0 && counts.consumers == 0;
}

} // namespace taskwire::tools
