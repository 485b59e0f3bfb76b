#pragma once

#include <queues/stats/queue_status.hpp>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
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
    /// Call this if the broker could not be reached for a sample.
    void on_outage(time_point now);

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

    struct worker_counts {
        std::uint64_t done = 0;
        std::uint64_t retried = 0;
    };

    void believe(const balance& next, time_point now);

    std::set<std::string> workers_;                // those of the last complete sample
    std::map<std::string, worker_counts> reports_; // the last one of each worker, by its id
    balance last_;
    std::size_t streak_ = 0; // how many consecutive samples have had the counts in last_
    std::optional<balance> believed_;
    /// True if, since believed_ was last set, a sample has shown both a new balance and ready
    /// tasks.
    bool had_backlog_ = false;
    /// Set by an outage, and cleared by the first balance that is believed after this time.
    std::optional<time_point> recovered_at_;
    std::uint64_t count_ = 0;
    time_point hidden_until_;
};

/// The same rule for a worker, which has no totals: it sees the retry queues, and its own
/// deliveries. The tasks that were waiting before an outage may be hidden until as many have
/// returned to this worker, or until hidden_tasks::time_max after the outage.
class awaited_tasks {
  public:
    using time_point = hidden_tasks::time_point;

    /// At least `waiting` tasks are in the retry queues. If that covers the awaited tasks, none of
    /// them has come due in an earlier outage.
    void on_waiting(std::uint64_t waiting);
    /// The worker has moved a task to a retry queue. That task is awaited too, so that its return
    /// is not mistaken for the return of a hidden task.
    void on_retried(time_point now) { count_ += may_be_hidden(now) ? 1 : 0; }
    /// A task has come from a retry queue to this worker.
    void on_returned();
    /// Call this whenever the broker or the queue is seen to be unavailable, and when it is back.
    void on_outage(time_point now);
    /// Call this when all queues are empty. Returns false if the worker must still wait.
    bool conclude(time_point now);

  private:
    bool may_be_hidden(time_point now) const { return now < hidden_until_; }

    std::uint64_t count_ = 0;
    time_point hidden_until_;
};

} // namespace taskwire::tools::stats
