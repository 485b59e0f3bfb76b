#pragma once

#include <scheduler/channel_choice.hpp>
#include <scheduler/order.hpp>

#include <cstddef>
#include <deque>

namespace taskwire::tools::scheduling {

/// What one of a worker's channels does.
enum class channel_phase {
    consuming,
    changing, // it begins or ends to consume: deliveries may be on their way
    at_rest,
    ended, // for good
};

/// A channel on which a worker takes tasks.
struct task_channel {
    channel_phase phase = channel_phase::ended;
    std::size_t claim_count = 0; // deliveries that are not settled
    std::size_t lease_count = 0; // tasks that a lease keeps; no other may take their slots
    bool is_told_to_rest = false;
    std::size_t queue = 0;
    std::size_t prefetch_count = 1;
    std::deque<delivery_number> waiting = {}; // for a slot
    /// The tasks acknowledged last. Only a delivery in its place proves that the broker has an
    /// acknowledgement.
    std::deque<task_identity> unproven = {};

    bool is_full() const { return claim_count >= prefetch_count; }
    bool is_hungry() const { return !is_told_to_rest && claim_count == 0; }
    /// A task that is published would come at once.
    bool is_listening() const { return is_hungry() && phase == channel_phase::consuming; }
};

} // namespace taskwire::tools::scheduling
