#pragma once

#include <commands/worker/scheduler/options.hpp>
#include <commands/worker/scheduler/types.hpp>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <span>
#include <vector>

namespace taskwire::tools::scheduling {

/// One queue's input to a selection, and the result for that queue. All numbers count slots.
struct slot_request {
    std::uint64_t occupied = 0;
    std::uint64_t wanted = 0;  // slots wanted in addition to `occupied`
    std::uint64_t granted = 0; // set by queue_selector::select()
};

/// Divides free slots among the queues that have tasks, strictly in their order or by weight.
///
/// Weights divide slot time. A queue that has had less than its share gets up to one slot more than
/// its share, until it has caught up. A queue does not build up a right to extra slots while it has
/// no tasks.
/// *Thread safety*: none.
class queue_selector {
  public:
    /// A shorter run is charged this much, because so short a duration says more about the machine
    /// than the task.
    static constexpr std::chrono::milliseconds run_time_min{100};

    /// Starts at a random point of the rotation, so that weights hold across short-lived workers.
    explicit queue_selector(const scheduler_options& options);

    /// Records that the queue has used `time` of slot time.
    void charge(std::size_t queue, std::chrono::duration<double> time) {
        queues_[queue].credit_s -= time.count();
    }
    /// Sets `granted` in each request. There is one request for each queue.
    void select(std::span<slot_request> requests, std::uint64_t free_count);

  private:
    struct entry {
        double weight = 1;
        double credit_s = 0;  // the slot time by which the queue is behind its share
        bool competes = true; // the queue wanted slots at the last selection
    };

    void settle_credits(std::span<const slot_request> requests);

    std::vector<entry> queues_;
    bool is_strict_;
};

} // namespace taskwire::tools::scheduling
