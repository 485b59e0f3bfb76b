#pragma once

#include <scheduler/task_facts.hpp>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <limits>

namespace taskwire::tools::scheduling {

/// How many tasks may begin: in any time T at most `burst` + T / `interval`.
struct rate_limit {
    std::chrono::nanoseconds interval{0}; // 0: no limit
    std::int64_t burst = 1;
};

/// A token bucket that keeps a rate_limit.
/// *Thread safety*: none.
class pace {
  public:
    /// A task is taken from the broker so long before it may begin.
    static constexpr std::chrono::milliseconds lead{100};

    explicit pace(const rate_limit& limit) : limit_(limit) {}

    /// More than the bucket holds is a debt.
    void on_begin(std::size_t count, time_point now) {
        next_at_ = first_at(now) + limit_.interval * static_cast<std::int64_t>(count);
    }

    /// When the next task may begin.
    time_point next_at() const { return next_at_; }
    /// How many may begin within the lead.
    std::size_t count_soon(time_point now) const {
        if (limit_.interval.count() == 0)
            return std::numeric_limits<std::uint32_t>::max();
        const auto left = now + lead - first_at(now);
        return left.count() < 0 ? 0 : static_cast<std::size_t>(left / limit_.interval) + 1;
    }
    /// When count_soon() grows; `never` if the bucket is full before that.
    time_point grows_at(time_point now) const {
        if (first_at(now) != next_at_ || limit_.interval.count() == 0)
            return never;
        return next_at_ + limit_.interval * static_cast<std::int64_t>(count_soon(now)) - lead;
    }

  private:
    time_point first_at(time_point now) const {
        return std::max(next_at_, now - limit_.interval * (limit_.burst - 1));
    }

    rate_limit limit_;
    time_point next_at_ = time_point::min();
};

} // namespace taskwire::tools::scheduling
