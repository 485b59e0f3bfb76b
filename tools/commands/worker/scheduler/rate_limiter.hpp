#pragma once

#include <commands/worker/scheduler/types.hpp>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>

namespace taskwire::tools::scheduling {

/// In any time T, at most `burst` + T / `interval` tasks start.
struct rate_limit {
    std::chrono::nanoseconds interval{0}; // 0: no limit
    std::int64_t burst = 1;
};

/// A token bucket.
/// *Thread safety*: none.
class rate_limiter {
  public:
    /// A task is taken from the broker this long before it may start, to hide the round trip.
    static constexpr std::chrono::milliseconds lead{100};

    explicit rate_limiter(const rate_limit& limit) : limit_(limit) {}

    /// Sets tokens aside until on_start(). A batch may take more than there are; the next task then
    /// waits longer.
    void reserve(std::size_t task_count) { reserved_ += static_cast<std::int64_t>(task_count); }
    void on_start(std::size_t task_count, time_point now) {
        const auto count = static_cast<std::int64_t>(task_count);
        reserved_ -= count;
        next_at_ = first_at(now) + limit_.interval * count;
    }

    /// When the next task may start.
    time_point next_at() const {
        const bool is_all_reserved = limit_.interval.count() > 0 && reserved_ >= limit_.burst;
        return is_all_reserved ? never : next_at_ + limit_.interval * reserved_;
    }
    /// How many tasks may start within the lead.
    std::uint64_t count_soon(time_point now) const {
        if (limit_.interval.count() == 0)
            return unlimited;
        const auto left = now + lead - first_at(now) - limit_.interval * reserved_;
        return left.count() < 0 ? 0 : static_cast<std::uint64_t>(left / limit_.interval) + 1;
    }
    /// When count_soon() grows; `never` if the bucket is full before that.
    time_point grows_at(time_point now) const {
        if (first_at(now) != next_at_ || limit_.interval.count() == 0)
            return never;
        const std::int64_t count = reserved_ + static_cast<std::int64_t>(count_soon(now));
        return next_at_ + limit_.interval * count - lead;
    }

  private:
    time_point first_at(time_point now) const {
        return std::max(next_at_, now - limit_.interval * (limit_.burst - 1));
    }

    rate_limit limit_;
    time_point next_at_ = time_point::min();
    std::int64_t reserved_ = 0;
};

} // namespace taskwire::tools::scheduling
