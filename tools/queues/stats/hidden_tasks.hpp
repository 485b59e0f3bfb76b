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
/// The broker shows them nowhere until it tries again.
///
/// AMQP does not show a length limit either. So a due task that is missing counts as hidden if its
/// queue had a backlog or was unavailable. It stays hidden until it reappears, or until `time_max`
/// after the backlog or outage has ended.
class hidden_tasks {
  public:
    using time_point = std::chrono::steady_clock::time_point;
    /// A minute more than the default of dead_letter_worker_publisher_confirm_timeout.
    static constexpr std::chrono::minutes time_max{4};

    /// `missing` tasks have come due, and have not been seen since.
    void add(std::uint64_t missing, bool may_have_been_rejected, time_point now);
    /// Derives the missing tasks from a queue's counts. The tasks of a queue, finished or not, add
    /// up to a number that never shrinks, unless some are missing. The counts of a sample are read
    /// one after another, so only a total that repeats is believed. Overdue tasks count as purged.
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
    std::size_t streak_ = 0; // consecutive samples with the balance last_
    std::optional<balance> believed_;
    /// True if the queue had a backlog when the balance changed, since believed_ was last set.
    bool had_backlog_ = false;
    std::uint64_t count_ = 0;
    time_point hidden_until_;
};

} // namespace taskwire::tools::stats
