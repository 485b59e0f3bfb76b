#pragma once

#include <scheduler/ladder.hpp>
#include <scheduler/pace.hpp>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <limits>
#include <numeric>
#include <vector>

namespace taskwire::tools::scheduling {

/// The rules by which a desk decides.
struct desk_options {
    std::size_t slot_count = 1;
    std::size_t channel_count = 1; // the same number for each queue, those of the first one first
    /// With commands: of each channel, and the size of a batch. Without: of all together.
    std::size_t prefetch_count = 1;
    /// False: bodies are only passed on, from one channel a queue. Their acknowledgements get no
    /// answers, and no run fails.
    bool has_commands = true;
    ladder retries = {};
    std::uint64_t failure_count_max = 20; // until the breaker opens; 0: never
    /// False: the breaker counts only the failures that have task_end::is_evidence.
    bool counts_every_failure = false;
    std::uint64_t task_count_max = std::numeric_limits<std::uint64_t>::max();
    std::chrono::milliseconds ack_deadline{std::chrono::minutes{30}}; // of the broker
    std::chrono::milliseconds lease_time{std::chrono::minutes{10}};
    bool may_lease = true;       // and create queues for that
    bool kills_on_loss = false;  // --on-lost kill
    bool hurries_copies = true;  // when told to end; false: only give_up() ends them
    bool awaits_retries = false; // it ends when no task is left anywhere
    std::vector<std::uint32_t> weights = std::vector<std::uint32_t>(1, 1); // of the queues
    bool is_strict = false; // their order counts instead
    rate_limit rate = {};
    std::chrono::milliseconds batch_wait{0}; // for a batch that is not full

    std::size_t queue_of(std::size_t channel) const {
        return channel * weights.size() / channel_count;
    }
    std::size_t prefetch_of(std::size_t queue) const {
        if (has_commands)
            return prefetch_count;
        const std::size_t all = std::accumulate(weights.begin(), weights.end(), std::size_t{0});
        return all == 0 ? 1 : std::max<std::size_t>(prefetch_count * weights[queue] / all, 1);
    }
    bool has_batches() const { return has_commands && prefetch_count > 1; }
    /// True if a rota chooses the channels. Then each rests until it is told to resume.
    bool needs_rota() const {
        return has_commands ? weights.size() > 1 || rate.interval.count() > 0
                            : is_strict || rate.interval > pace::lead;
    }
};

} // namespace taskwire::tools::scheduling
