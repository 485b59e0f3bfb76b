#pragma once

#include <queues/stats/queue_status.hpp>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <string>

namespace taskwire::tools::stats {

/// Counts the retries and delayed tasks that came due while their queue was full or unavailable.
/// Such tasks are in no queue's count until the broker tries again to dead-letter them.
///
/// AMQP does not show whether a queue is full. So a task that is due but in no count is assumed to
/// be hidden if its queue had a backlog or was unavailable. The task counts as hidden until it
/// reappears, or until `time_max` after the backlog or outage has ended.
class hidden_tasks {
  public:
    using time_point = std::chrono::steady_clock::time_point;
    /// The longest time that a task is expected to stay hidden: a minute more than the default of
    /// dead_letter_worker_publisher_confirm_timeout.
    static constexpr std::chrono::minutes time_max{4};

    /// Records that `missing` tasks have come due and have not been seen since. The count of hidden
    /// tasks can grow only if the queue may have rejected them.
    void add(std::uint64_t missing, bool may_have_been_rejected, time_point now);
    /// Derives the number of missing tasks from a sample. The total of a queue's tasks, finished or
    /// not, shrinks only if tasks go missing. A total is trusted only if consecutive samples repeat
    /// it, because the counts of one sample are read at different moments. Once is_overdue(), the
    /// missing tasks are assumed to have been purged.
    void add(const queue_status& sample, time_point now);

    std::uint64_t size() const { return count_; }
    /// True if the broker would have returned the hidden tasks to their queue by now.
    bool is_overdue(time_point now) const { return now >= hidden_until_; }

  private:
    struct balance {
        std::uint64_t total = 0;
        std::uint64_t waiting = 0;
        std::uint64_t retried = 0;

        bool operator==(const balance&) const = default;
    };

    void believe(const balance& next, time_point now);

    std::set<std::string> workers_;
    balance last_;
    std::size_t streak_ = 0; // how many consecutive samples have had the counts in last_
    std::optional<balance> believed_;
    /// True if, since believed_ was last set, a sample has shown both a new balance and ready
    /// tasks.
    bool had_backlog_ = false;
    std::uint64_t count_ = 0;
    time_point hidden_until_;
};

} // namespace taskwire::tools::stats
