#pragma once

#include <commands/worker/scheduler/options.hpp>
#include <commands/worker/scheduler/types.hpp>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <span>
#include <vector>

namespace taskwire::tools::scheduling {

/// One queue's input to a selection, and its result. All numbers are slots.
struct slot_request {
    std::uint64_t occupied = 0;
    std::uint64_t wanted = 0;  // in addition to `occupied`
    std::uint64_t granted = 0; // the result
};

/// Divides free slots among the queues that have tasks, strictly in their order or by weight.
///
/// Weights divide slot time. A queue that has had less than its share gets up to one slot more than
/// its share, until it has caught up. A queue earns no credit while it has no tasks.
/// *Thread safety*: none.
class queue_selector {
  public:
    /// A shorter run counts as this long: its duration says more about the machine than the task.
    static constexpr std::chrono::milliseconds run_time_min{100};

    /// Starts at a random point of the rotation, so that weights hold across short-lived workers.
    explicit queue_selector(const scheduler_options& options);

    /// The queue has used this much slot time.
    void charge(std::size_t queue, std::chrono::duration<double> time) {
        queues_[queue].credit_s -= time.count();
    }
    /// Sets `granted` in each request. There is one request for each queue.
    void select(std::span<slot_request> requests, std::uint64_t free_count);

  private:
    struct entry {
        double weight = 1;
        double credit_s = 0;  // the slot time by which the queue is behind its share
        bool competes = true; // it wanted slots at the last selection
    };

    void settle_credits(std::span<const slot_request> requests);

    std::vector<entry> queues_;
    bool is_strict_;
};

} // namespace taskwire::tools::scheduling
