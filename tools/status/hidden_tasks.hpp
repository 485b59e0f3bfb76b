#pragma once

#include <status/queue_status.hpp>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <string>

namespace taskwire::tools::status {

/// Counts the retries and delayed tasks that came due while their queue was full. The broker shows
/// them nowhere until it tries again.
///
/// AMQP does not show a length limit either. But the tasks of a queue, finished or not, add up to a
/// number that never shrinks. If it does while tasks come due behind a backlog, they are hidden.
/// The counts of a sample are read one after another, so only a total that repeats is believed.
class hidden_tasks {
  public:
    using time_point = std::chrono::steady_clock::time_point;
    /// A minute more than the default of dead_letter_worker_publisher_confirm_timeout.
    static constexpr std::chrono::minutes time_max{4};

    /// Returns how many tasks are hidden.
    std::uint64_t add(const queue_status& sample, time_point now);

  private:
    struct balance {
        std::uint64_t total = 0;
        std::uint64_t waiting = 0;
        std::uint64_t retried = 0;

        bool operator==(const balance&) const = default;
    };

    void believe(const balance& next);

    std::set<std::string> workers_;
    balance last_;
    std::size_t streak_ = 0; // of samples with that balance
    std::optional<balance> believed_;
    bool had_backlog_ = false; // at a change of the balance since then
    std::uint64_t count_ = 0;
    time_point backlog_at_;
};

} // namespace taskwire::tools::status
