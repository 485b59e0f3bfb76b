#pragma once

#include <queues/stats/queue_status.hpp>

#include <cstddef>
#include <string>
#include <vector>

namespace taskwire::tools::stats {

/// Why the queue may have tasks that its status does not show; "" if the status shows all tasks.
std::string why_uncertain(const queue_status& status);
/// Why the queue's tasks will not start; "" if the queue has no tasks, or if nothing stops them.
std::string why_stalled(const queue_status& status);

/// Decides from successive samples when the work of some queues is done.
///
/// One empty sample proves nothing, because its counts are read one after another, and a task can
/// move from a place that is read late to one that was read early. But a worker counts each task
/// that it passes on. So the work is done when several samples in a row show no task, and the same
/// workers with the same counters. The pauses between the samples give the broker time to finish
/// its own moves between queues.
class completion {
  public:
    void add(const std::vector<queue_status>& sample);
    /// Call this if a sample could not be read.
    void reset() { streak_ = 0; }

    /// True if the last sample showed no task.
    bool is_empty() const { return streak_ > 0; }
    bool is_done() const { return streak_ >= streak_min; }
    /// How the next sample must be read.
    rigor next_rigor() const;

  private:
    static constexpr std::size_t streak_min = 3;

    std::string fingerprint_; // the worker ids and counters of the last sample
    std::size_t streak_ = 0;  // consecutive empty samples that match fingerprint_
};

} // namespace taskwire::tools::stats
