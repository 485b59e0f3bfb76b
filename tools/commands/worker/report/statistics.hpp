#pragma once

#include <commands/worker/scheduler/task_event.hpp>
#include <common/console/duration_histogram.hpp>
#include <common/console/rate_meter.hpp>
#include <common/console/summary.hpp>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>

namespace taskwire::tools::worker {

/// What a worker counts for its status line and its summary.
class statistics {
  public:
    using clock = std::chrono::steady_clock;

    explicit statistics(clock::time_point now) : began_at_(now), rate_(now) {}

    void add(const scheduling::task_end& end, clock::time_point now);

    std::uint64_t done() const { return counts_.ok; }
    std::optional<std::uint64_t> retried() const { return counts_.retried; }
    std::uint64_t failed() const { return counts_.failed; }
    /// Until the first of the tasks that failed here is due again.
    std::optional<std::chrono::milliseconds> next_retry_in(clock::time_point now);
    double rate_per_s(clock::time_point now) { return rate_.rate_per_s(now); }
    std::chrono::milliseconds elapsed(clock::time_point now) const;
    worker_summary summarize(clock::time_point now, std::size_t slots);

  private:
    clock::time_point began_at_;
    worker_summary counts_{.returned = 0};
    /// When tasks are tried again, in whole seconds: no more than the longest delay has.
    std::set<std::chrono::time_point<clock, std::chrono::seconds>> due_;
    std::chrono::milliseconds busy_{0};
    duration_histogram durations_;
    rate_meter rate_;
};

} // namespace taskwire::tools::worker
