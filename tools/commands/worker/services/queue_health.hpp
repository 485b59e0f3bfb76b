#pragma once

#include <common/task_format/queue_counts.hpp>

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>

namespace taskwire::tools::health {

/// What a worker does about a queue.
struct queue_use {
    bool is_consuming = false; // as far as the worker knows
    bool awaits_task = false;  // with a free slot
    std::uint64_t delivery_count = 0;
};

/// The verdict, by a queue's counts, whether the worker really gets its tasks. It has no I/O and no
/// clock.
/// *Thread safety*: none.
class queue_health {
  public:
    using clock = std::chrono::steady_clock;

    /// A busy leader answers late, or with zeros; see may_lack_leader.
    static constexpr std::chrono::seconds doubt_time{3};
    /// The pause between two rounds of questions.
    static constexpr std::chrono::seconds count_interval{2};

    /// `stall_time`: for so long tasks may be ready while a slot is idle; 0: for ever.
    explicit queue_health(std::chrono::milliseconds stall_time) : stall_time_(stall_time) {}

    void on_asked(clock::time_point now) { silent_since_ = silent_since_.value_or(now); }
    void on_counts(const queue_counts& counts, const queue_use& use, clock::time_point now);
    /// The queue is missing or away; or, if not `is_its_fault`, the worker may not ask.
    void on_refused(bool is_its_fault);

    /// To follow the queue's name; "" if all is well.
    std::string problem(clock::time_point now) const;
    /// The number of ready tasks; nothing if the last count has failed or is stale.
    std::optional<std::uint32_t> ready(clock::time_point now) const {
        return is_stale(now) ? std::nullopt : ready_;
    }

  private:
    bool is_stale(clock::time_point now) const {
        return now - counted_at_ >= count_interval + doubt_time;
    }

    std::chrono::milliseconds stall_time_;
    std::optional<clock::time_point> silent_since_;
    std::optional<clock::time_point> dropped_since_;
    std::optional<clock::time_point> stalled_since_;
    clock::time_point counted_at_ = {};
    std::optional<std::uint32_t> ready_;
    std::uint64_t delivery_count_ = 0;
};

} // namespace taskwire::tools::health
