#pragma once

#include <cstdint>
#include <optional>

namespace taskwire::tools {

/// What a delivery says about the task's crashes: attempts that ended without a result, because the
/// worker died or the broker took the task back.
struct crash_marks {
    bool is_redelivered = false;
    /// The crashes that a worker noted in the headers when it copied the task.
    std::uint64_t noted = 0;
    /// The crashes that the queue has counted since that copy. Empty if the queue does not count
    /// deliveries.
    std::optional<std::uint64_t> counted = 0;
    /// True for a dead letter whose delivery count, inherited from its source queue, is so high
    /// that any requeue could drop it. Only republishing it as a copy resets that count.
    bool needs_copy = false;
};

} // namespace taskwire::tools
