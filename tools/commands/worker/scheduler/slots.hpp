#pragma once

#include <commands/worker/scheduler/types.hpp>

#include <cassert>
#include <chrono>
#include <cstddef>
#include <functional>
#include <queue>
#include <utility>
#include <vector>

namespace taskwire::tools::scheduling {

/// A place for one run: a task, or a batch.
struct slot {
    std::size_t queue = 0;
    std::size_t task_count = 0;            // the tasks that still occupy the slot
    std::vector<delivery_number> run = {}; // the tasks that the runner has now
    bool is_terminated = false;            // the runner was told to terminate `run`
    bool is_starting = false;              // the rate limits have not counted `run` yet
    backoff restart_pause{std::chrono::seconds{1}, std::chrono::seconds{30}};
    time_point command_due_at = never; // when the run stops waiting for a missing command
};

/// *Thread safety*: none.
class slots {
  public:
    /// take() returns the lowest free slot. With `rotates`, take() returns the slot that has been
    /// free for longest, because that slot's long-lived child is the least likely to be still
    /// starting.
    slots(std::size_t count, std::size_t queue_count, bool rotates)
        : all_(count), by_queue_(queue_count), rotates_(rotates) {
        for (std::size_t number = 0; number < count; ++number)
            free_.emplace(0, number);
    }

    /// There must be a free slot.
    std::size_t take(std::size_t queue, std::size_t task_count) {
        assert(!free_.empty() && task_count > 0);
        const std::size_t number = free_.top().second;
        free_.pop();
        all_[number].queue = queue;
        all_[number].task_count = task_count;
        all_[number].restart_pause.reset();
        all_[number].command_due_at = never;
        ++by_queue_[queue];
        return number;
    }
    /// One task leaves the slot. Returns true if that has freed it.
    bool leave(std::size_t number) {
        assert(all_[number].task_count > 0);
        if (--all_[number].task_count > 0)
            return false;
        --by_queue_[all_[number].queue];
        free_.emplace(rotates_ ? ++last_rank_ : 0, number);
        return true;
    }

    slot& operator[](std::size_t number) { return all_[number]; }
    std::size_t free_count() const { return free_.size(); }
    std::size_t busy_count() const { return all_.size() - free_.size(); }
    std::size_t busy_count(std::size_t queue) const { return by_queue_[queue]; }

  private:
    using ranked_slot = std::pair<std::uint64_t, std::size_t>;

    std::vector<slot> all_;
    std::vector<std::size_t> by_queue_;
    std::priority_queue<ranked_slot, std::vector<ranked_slot>, std::greater<>> free_;
    std::uint64_t last_rank_ = 0;
    bool rotates_;
};

} // namespace taskwire::tools::scheduling
