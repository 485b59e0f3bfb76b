#pragma once

#include <scheduler/access.hpp>
#include <scheduler/action_queue.hpp>
#include <scheduler/options.hpp>
#include <scheduler/types.hpp>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <vector>

namespace taskwire::tools::scheduling {

/// Decides when a queue that is normally polled is better served by a consumer:
///
/// - One of several queues has been empty for a while, and a slot is spare. A consumer then needs
///   no requests, has no polling delay, and makes a federated queue pull from its upstream.
/// - The only queue has a backlog, and its batches are short. Each acknowledgement then brings the
///   next batch.
/// - A task may run for long. Only a consumer can extend the broker's timeout, so a fetch uses one.
///
/// *Lifetimes*: what it gets by reference is borrowed. *Thread safety*: none.
class consumer_policy {
  public:
    /// Idle consumers stay for this long without a spare slot, if the last run was shorter.
    static constexpr std::chrono::milliseconds short_run{100};
    /// Each cancel can cross a delivery. So a worker whose slots keep filling up subscribes only
    /// this often.
    static constexpr std::chrono::seconds subscribe_interval{30};
    /// Other workers take from a backlog, too.
    static constexpr std::chrono::milliseconds backlog_lifetime{500};
    /// basic.get is cheaper, and is used after this many runs unless one has been long.
    static constexpr std::uint64_t trial_run_count = 100;
    static constexpr std::chrono::seconds long_run{1};

    consumer_policy(const scheduler_options& options, action_queue& actions)
        : options_(options), actions_(actions), queues_(options.queue_count()) {}

    void on_count(std::size_t queue, std::uint64_t ready, time_point now);
    void on_delivery(const origin& from);
    void on_run_ended(std::size_t queue, std::chrono::nanoseconds run_time);
    /// `has_spare_slot`: a slot is free, and no queue has a task for it.
    void on_room(bool has_spare_slot, time_point now);

    /// Returns `usual` with the consumers that the queue should have now.
    queue_access adjust(std::size_t queue, queue_access usual, time_point now) const;
    bool has_backlog(std::size_t queue, time_point now) const;
    bool may_run_long(std::size_t queue) const;

  private:
    struct queue_state {
        std::uint64_t ready = 0; // the last count, less the deliveries since
        time_point counted_at = {};
        time_point empty_since = never;
        std::uint64_t run_count = 0;
        bool was_last_run_short = false;
        bool has_long_runs = false;
    };

    const scheduler_options& options_;
    action_queue& actions_;
    std::vector<queue_state> queues_;
    bool expects_short_run_ = false;
    bool has_spare_slot_ = false;
    time_point room_changed_at_ = {};
    bool wants_idle_consumers_ = false;
    time_point may_subscribe_at_ = {};
};

} // namespace taskwire::tools::scheduling
