#pragma once

#include <scheduler/types.hpp>

#include <cassert>
#include <chrono>
#include <cstddef>
#include <functional>
#include <queue>
#include <vector>

namespace taskwire::tools::scheduling {

/// A place for one run: a task, or a batch.
struct slot {
    std::size_t queue = 0;
    std::size_t task_count = 0;            // that have not left it yet
    std::vector<delivery_number> run = {}; // the tasks that the runner has now
    bool is_terminated = false;            // that run
    backoff restart_pause{std::chrono::seconds{1}, std::chrono::seconds{30}};
};

/// *Thread safety*: none.
class slots {
  public:
    slots(std::size_t count, std::size_t queue_count) : all_(count), by_queue_(queue_count) {
        for (std::size_t number = 0; number < count; ++number)
            free_.push(number);
    }

    /// Returns the lowest free slot; there must be one.
    std::size_t take(std::size_t queue, std::size_t task_count) {
        assert(!free_.empty() && task_count > 0);
        const std::size_t number = free_.top();
        free_.pop();
        all_[number].queue = queue;
        all_[number].task_count = task_count;
        all_[number].restart_pause.reset();
        ++by_queue_[queue];
        return number;
    }
    /// One task leaves the slot. Returns true if that has freed it.
    bool leave(std::size_t number) {
        assert(all_[number].task_count > 0);
        if (--all_[number].task_count > 0)
            return false;
        --by_queue_[all_[number].queue];
        free_.push(number);
        return true;
    }

    slot& operator[](std::size_t number) { return all_[number]; }
    std::size_t free_count() const { return free_.size(); }
    std::size_t busy_count() const { return all_.size() - free_.size(); }
    std::size_t busy_count(std::size_t queue) const { return by_queue_[queue]; }

  private:
    std::vector<slot> all_;
    std::vector<std::size_t> by_queue_;
    std::priority_queue<std::size_t, std::vector<std::size_t>, std::greater<>> free_;
};

} // namespace taskwire::tools::scheduling
