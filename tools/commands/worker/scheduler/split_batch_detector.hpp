#pragma once

#include <commands/worker/scheduler/options.hpp>
#include <commands/worker/scheduler/types.hpp>

#include <algorithm>
#include <chrono>
#include <cstdint>

namespace taskwire::tools::scheduling {

/// When several workers share a burst of tasks, each can end up with a partial batch that no
/// further task will fill. So a worker's partial batch is due at the end of the burst if other
/// workers have taken at least a full batch of the tasks that this worker has counted. A queue's
/// only worker receives every task that it counts, and is not affected. Nor are bursts that repeat
/// within `batch_wait`, because each burst fills the partial batches of the previous burst.
/// *Thread safety*: none.
class split_batch_detector {
  public:
    /// A burst has ended after this long without a delivery or a change in the queue's count. A run
    /// that takes longer than quiet_time therefore ends the burst too. That is intended: the counts
    /// are stale after such a run, and an extra run would be expensive.
    static constexpr std::chrono::milliseconds quiet_time{500};

    explicit split_batch_detector(const scheduler_options& options)
        : batch_size_(options.batch_size), batch_wait_(options.batch_wait) {}

    void on_count(std::uint64_t ready, time_point now) {
        if (ready == ready_)
            return;
        continue_burst(now);
        ready_ = ready;
        unreceived_ = std::max(unreceived_, ready);
    }
    void on_delivery(time_point now) {
        continue_burst(now);
        unreceived_ = saturating_sub(unreceived_, 1);
    }

    /// Returns when a partial batch is due, given that its first task came at `since`; `never` if
    /// the batch must wait as usual.
    time_point due_at(time_point since) const {
        if (since <= flushed_at_)
            return flushed_at_;
        return needs_flush() && since <= burst_ends_at_ ? burst_ends_at_ : never;
    }

  private:
    bool is_split() const { return unreceived_ >= batch_size_ && ready_ < batch_size_; }
    bool needs_flush() const { return is_split() && burst_ends_at_ >= flush_allowed_at_; }
    void continue_burst(time_point now) {
        if (now >= burst_ends_at_)
            end_burst();
        burst_ends_at_ = now + quiet_time;
    }
    void end_burst() {
        if (needs_flush())
            flushed_at_ = burst_ends_at_;
        if (is_split())
            flush_allowed_at_ = burst_ends_at_ + batch_wait_;
        unreceived_ = 0;
    }

    std::uint64_t batch_size_;
    std::chrono::milliseconds batch_wait_;
    std::uint64_t ready_ = 0;      // the queue's last reported number of ready tasks
    std::uint64_t unreceived_ = 0; // tasks that were counted in this burst, and have not come
    time_point burst_ends_at_ = {};
    /// When a burst last made a partial batch due. Tasks that came before this time stay due while
    /// the rest of their batch is fetched.
    time_point flushed_at_ = time_point::min();
    time_point flush_allowed_at_ = {};
};

} // namespace taskwire::tools::scheduling
