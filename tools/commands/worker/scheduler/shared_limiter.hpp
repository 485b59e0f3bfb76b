#pragma once

#include <commands/worker/scheduler/action_queue.hpp>
#include <commands/worker/scheduler/capacity.hpp>
#include <commands/worker/scheduler/options.hpp>
#include <commands/worker/scheduler/permit_pool.hpp>
#include <commands/worker/scheduler/poller.hpp>

#include <algorithm>
#include <span>
#include <utility>
#include <vector>

namespace taskwire::tools::scheduling {

/// The scheduler's view of the limits that it shares with other workers: a run needs a permit from
/// each pool. The worker holds a permit of the first pool while it waits for the second, so a slow
/// rate is acquired before --shared-jobs. A fast rate is acquired last, because otherwise each
/// start would move a permit of --shared-jobs to another worker. Workers with different rates may
/// use different orders, but cannot deadlock: workers with a slow rate take too few permits to use
/// up the larger limit of a worker with a fast rate.
/// *Lifetimes*: the action queue is borrowed. *Thread safety*: none.
class shared_limiter {
  public:
    shared_limiter(const scheduler_options& options, action_queue& actions)
        : actions_(actions), slot_count_(options.slot_count) {
        for (const permit_limit& each : options.shared_limits)
            pools_.emplace_back(each, options.seed);
        std::ranges::partition(pools_, [](const permit_pool& each) {
            const permit_limit& limit = each.limit();
            return limit.has_burst() || (limit.is_rate() && limit.count <= slow_rate_permits_max);
        });
    }

    /// Requests permits for the runs that `room` allows, and reduces `room` to the permits that the
    /// worker holds.
    void limit_room(capacity& room, const poller& source, bool is_connected, time_point now) {
        if (pools_.empty())
            return;
        auto [demand, filling_count] = measure_demand(room, source, now);
        demand.wanted = is_connected ? demand.wanted : 0;
        room.awaits_backlog = room.run_limit > demand.taken && demand.wanted == 0;
        for (permit_pool& each : pools_) {
            each.update(demand, now);
            actions_.wake_at(each.changes_at(now));
            const std::uint64_t allowed = each.room(now);
            room.run_limit = std::min(room.run_limit, allowed + filling_count);
            demand.taken = std::min(demand.taken, allowed);
            demand.wanted = std::min(demand.wanted, allowed - demand.taken);
        }
    }
    bool may_start(time_point now) const {
        return std::ranges::all_of(pools_, [now](const auto& each) { return each.may_start(now); });
    }
    void reserve(time_point now) {
        for (permit_pool& each : pools_)
            each.reserve(now);
    }
    void on_start(time_point now) {
        for (permit_pool& each : pools_)
            each.on_start(now);
    }

    std::span<permit_pool> pools() { return pools_; }

  private:
    static constexpr std::uint64_t slow_rate_permits_max = 2;

    /// Returns the demand for permits, and how many slots are kept for a batch that is still
    /// filling. Such a batch needs no permit yet.
    std::pair<permit_demand, std::uint64_t>
    measure_demand(const capacity& room, const poller& source, time_point now) const {
        permit_demand result{.has_tasks = false};
        std::uint64_t possible = 0;
        std::uint64_t filling_count = 0;
        for (std::size_t queue = 0; queue < room.queues.size(); ++queue) {
            const queue_capacity& queue_room = room.queues[queue];
            const std::uint64_t taken = queue_room.held + queue_room.incoming;
            const std::uint64_t task_count = taken + source.backlog(queue, now);
            const bool is_probing = task_count > taken && !source.expects_tasks(queue);
            const bool may_be_partial = room.is_draining || task_count >= room.task_limit ||
                                        is_probing || queue_room.incoming > 0 ||
                                        source.is_batch_due(room, queue, now);
            const std::uint64_t runs =
                std::min(may_be_partial ? batches_for(task_count, queue_room.batch_size)
                                        : task_count / queue_room.batch_size,
                         queue_room.run_limit);
            const std::uint64_t taken_runs =
                std::min(batches_for(taken, queue_room.batch_size), queue_room.run_limit);
            result.has_tasks =
                result.has_tasks || queue_room.held > 0 || source.expects_tasks(queue);
            result.running += queue_room.running;
            result.taken += std::min(taken_runs, runs);
            filling_count += queue_room.needs_turn ? 0 : saturating_sub(taken_runs, runs);
            possible += runs;
        }
        result.taken = std::min(result.taken, saturating_sub(slot_count_, result.running));
        const std::uint64_t run_limit = saturating_sub(room.run_limit, filling_count);
        result.wanted =
            saturating_sub(std::min({possible, run_limit, room.task_limit}), result.taken);
        return {result, filling_count};
    }

    action_queue& actions_;
    std::uint64_t slot_count_;
    std::vector<permit_pool> pools_;
};

} // namespace taskwire::tools::scheduling
