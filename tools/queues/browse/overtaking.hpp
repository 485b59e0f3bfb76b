#pragma once

#include <taskwire/message.hpp>

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <limits>
#include <map>

namespace taskwire::tools::browse {

/// Tells whether a pass has read all tasks that the queue had at its start. Reading as many tasks
/// is not enough, because a task that arrives later overtakes those of a lower priority.
///
/// A task is *urgent* if its priority is above the queue's default, or above that of another task.
/// An urgent task may have arrived during the pass, so it counts as one of the initial tasks only
/// if it is older than the pass and was delivered in priority order. If old and new tasks all have
/// the same priority, that priority is treated as the queue's ordinary priority.
///
/// Tasks of a lower priority than any that was read can still be hidden. If nobody else takes
/// tasks, that shows as a *shortfall*: new tasks with a priority have come in place of old ones.
class overtaking {
  public:
    /// `default_priority` is what the queue gives to a task without one. Construct it right after
    /// the tasks are counted.
    overtaking(int default_priority, std::uint64_t start_count)
        : default_priority_(default_priority), start_count_(start_count) {}

    /// Once `task_count` tasks have been read, a shortfall is ignored: it is then assumed to be
    /// caused by workers, expiry or a wrong clock.
    void limit_shortfall(std::uint64_t task_count) {
        shortfall_limit_ = std::min(shortfall_limit_, task_count);
    }

    /// For a task that the pass reads for the first time.
    void on_task(const delivery& task);
    /// For a copy that the pass has published itself.
    void on_repeat(const delivery& task);

    /// A negative `priority` means none.
    bool is_urgent(int priority) const;
    /// True if the pass has read one of its own copies that is not urgent. Such a copy was queued
    /// behind all older tasks, so those have all been delivered.
    bool has_passed_end() const;
    /// True if some of the `start_count` tasks may still be unread.
    bool may_hide_tasks() const;
    /// True if a task was read that is newer than the pass.
    bool has_read_arrivals() const { return later_count_ > 0; }

  private:
    bool has_one_priority() const { return lowest_priority_ == highest_priority_; }
    bool has_shortfall() const;
    int effective_priority(const delivery& task) const;

    int default_priority_;
    std::uint64_t start_count_;
    std::chrono::system_clock::duration started_at_ =
        std::chrono::system_clock::now().time_since_epoch();
    std::uint64_t shortfall_limit_ = std::numeric_limits<std::uint64_t>::max();
    int lowest_priority_ = std::numeric_limits<int>::max();
    int highest_priority_ = 0;
    int lowest_repeat_priority_ = std::numeric_limits<int>::max();
    std::uint64_t task_count_ = 0;
    std::uint64_t earlier_count_ = 0; // tasks with a timestamp before the start
    std::uint64_t later_count_ = 0;   // and after it
    std::uint64_t later_with_priority_count_ = 0;
    std::map<int, std::uint64_t> possible_arrivals_; // by priority
};

} // namespace taskwire::tools::browse
