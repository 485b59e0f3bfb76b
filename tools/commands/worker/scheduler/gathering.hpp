#pragma once

#include <commands/worker/scheduler/action_queue.hpp>
#include <commands/worker/scheduler/options.hpp>

#include <algorithm>
#include <chrono>
#include <cstddef>

namespace taskwire::tools::scheduling {

/// Decides how long the acknowledgements, or the results, of a prefetching worker wait for each
/// other. With short tasks, a socket write for each would cost more than the task, both in the
/// worker and in the broker. A group leaves after a millisecond, or when it is half as large as the
/// part of the prefetch that exceeds the slots, so that the other half keeps the slots busy.
/// *Lifetimes*: the action queue is borrowed. *Thread safety*: none.
class gathering {
  public:
    gathering(const scheduler_options& options, action_queue& actions)
        : actions_(actions),
          count_max_((options.prefetch - options.slot_count * options.batch_size) / 2) {}

    /// True if a group of `count` should wait for more. The scheduler is then woken when it is due.
    bool should_wait(std::size_t count, time_point now) {
        if (count == 0 || count >= count_max_)
            return false;
        due_at_ = std::min(due_at_, now + time_max);
        return !actions_.is_due(due_at_, now);
    }
    void on_sent() { due_at_ = never; }

  private:
    static constexpr std::chrono::milliseconds time_max{1};

    action_queue& actions_;
    std::size_t count_max_;
    time_point due_at_ = never;
};

} // namespace taskwire::tools::scheduling
