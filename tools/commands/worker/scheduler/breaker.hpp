#pragma once

#include <commands/worker/scheduler/types.hpp>

#include <algorithm>
#include <chrono>
#include <cstdint>

namespace taskwire::tools::scheduling {

/// The circuit breaker of one queue. It keeps a command that always fails from using up the
/// attempts of all tasks. It opens after a number of consecutive failures, and then allows one
/// trial run at a time, with growing pauses. The first success closes it.
class breaker {
  public:
    static constexpr std::chrono::seconds pause_min{1};
    static constexpr std::chrono::seconds pause_max{10};

    /// A `threshold` of 0 keeps it closed.
    explicit breaker(std::uint64_t threshold) : threshold_(threshold) {}

    void on_success() {
        failure_count_ = 0;
        pause_.reset();
    }

    /// Returns true if this failure has opened it.
    bool on_failure(time_point now) {
        ++failure_count_;
        next_at_ = is_open() ? now + pause_.next() : now + pause_max;
        return failure_count_ == threshold_;
    }

    /// `running` includes the run that starts.
    void on_start(std::uint64_t running, time_point now) {
        if (!is_open() && failure_count_ + running > threshold_)
            next_at_ = now + pause_max;
    }

    /// How many more runs may start while `running` runs are in progress. The runs in progress may
    /// also fail, so they count towards the threshold, and concurrency shrinks while tasks fail.
    /// They may also take hours, so a closed breaker allows one extra run every pause_max.
    std::uint64_t run_limit(std::uint64_t running, time_point now) const {
        if (failure_count_ == 0 || threshold_ == 0)
            return unlimited;
        const std::uint64_t trial = now >= next_at_ ? 1 : 0;
        if (is_open())
            return running == 0 ? trial : 0;
        return std::clamp(saturating_sub(threshold_, failure_count_ + running), trial, unlimited);
    }

    bool is_open() const { return threshold_ > 0 && failure_count_ >= threshold_; }
    /// The time at which run_limit() next allows a trial run.
    time_point next_at() const { return failure_count_ > 0 && threshold_ > 0 ? next_at_ : never; }

  private:
    std::uint64_t threshold_;
    std::uint64_t failure_count_ = 0; // since the last success
    backoff pause_{pause_min, pause_max};
    time_point next_at_ = {};
};

} // namespace taskwire::tools::scheduling
