#pragma once

#include <cstddef>
#include <functional>
#include <queue>
#include <vector>

namespace taskwire::tools::scheduling {

/// The places in which a worker's commands run. A slot has one task, or one batch.
/// *Thread safety*: none.
class slots {
  public:
    slots(std::size_t count, std::size_t queue_count) : all_(count), by_queue_(queue_count) {
        for (std::size_t slot = 0; slot < count; ++slot)
            free_.push(slot);
    }

    /// Returns the lowest that is free; there must be one.
    std::size_t take(std::size_t queue, std::size_t task_count) {
        const std::size_t slot = free_.top();
        free_.pop();
        all_[slot] = {queue, task_count};
        ++by_queue_[queue];
        return slot;
    }
    /// One of its tasks is over.
    void leave(std::size_t slot) {
        if (--all_[slot].task_count > 0)
            return;
        --by_queue_[all_[slot].queue];
        free_.push(slot);
    }

    std::size_t free_count() const { return free_.size(); }
    std::size_t count_of(std::size_t queue) const { return by_queue_[queue]; }
    std::size_t tasks_in(std::size_t slot) const { return all_[slot].task_count; }

  private:
    struct use {
        std::size_t queue = 0;
        std::size_t task_count = 0;
    };

    std::vector<use> all_;
    std::vector<std::size_t> by_queue_;
    std::priority_queue<std::size_t, std::vector<std::size_t>, std::greater<>> free_;
};

} // namespace taskwire::tools::scheduling
