#pragma once

#include <queues/stats/queue_status.hpp>

#include <chrono>
#include <cstddef>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <vector>

namespace taskwire::tools::stats {

/// How one queue has changed over its last samples. AMQP offers no message counters, so the
/// outgoing rate comes from the tasks that workers report as finished. The incoming rate is the
/// outgoing rate plus the queue's growth.
class trend {
  public:
    using time_point = std::chrono::steady_clock::time_point;
    static constexpr std::size_t sample_count_max = 400;
    /// Rates are averages over this many intervals between samples. An interval in which tasks ran
    /// but none finished does not count towards this number.
    static constexpr std::size_t smoothing_count = 5;

    void add(const queue_status& status, time_point time);

    /// Tasks per second; empty if unknown.
    std::optional<double> rate_in() const;
    std::optional<double> rate_out() const;
    /// Empty unless the queue is shrinking.
    std::optional<std::chrono::seconds> time_until_empty() const;

    /// The ready tasks (depths) or the outgoing rate (throughputs) at each sample, oldest first.
    std::vector<std::optional<double>> depths() const;
    std::vector<std::optional<double>> throughputs() const;

  private:
    struct sample {
        time_point time;
        count ready;
        count unfinished;         // tasks that are ready, waiting, prefetched or running
        count finished;           // tasks finished since the previous sample
        bool is_mid_task = false; // tasks are running, and none has finished
    };

    /// The growth of `unfinished` per second.
    std::optional<double> growth() const;
    std::optional<double> rate_out_at(std::size_t last) const;
    /// The index of the first sample of the averaging window that ends at sample `last`.
    std::size_t first_recent(std::size_t last) const;
    double seconds_since(std::size_t index) const;

    std::deque<sample> samples_;
    std::map<std::string, std::uint64_t> finished_by_worker_;
};

} // namespace taskwire::tools::stats
