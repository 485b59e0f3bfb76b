#pragma once

#include <commands/worker/scheduler/permit_pool.hpp>
#include <commands/worker/scheduler/rate_limiter.hpp>
#include <commands/worker/scheduler/retry_policy.hpp>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <numeric>
#include <optional>
#include <vector>

namespace taskwire::tools::scheduling {

/// How often a worker asks about queues from which it fetches; see poller.
struct poll_intervals {
    /// While nothing is ready, the pause between polls grows to this.
    std::chrono::milliseconds idle{250};
    /// Without room the worker still polls at this interval, to notice a deleted queue.
    std::chrono::milliseconds busy{2'000};
    /// The interval between probes of a queue that reports no tasks; see action::fetch. A probe
    /// also keeps the queue from expiring. It needs the control connection, which should be closed
    /// for most of the time.
    std::chrono::milliseconds probe{30'000};
    /// At this interval a worker with a spare slot subscribes briefly to an empty queue, because a
    /// federated queue pulls from its upstream only for a consumer.
    std::chrono::milliseconds federation{10'000};
};

/// What to do when a run is about to outlast the broker's consumer timeout.
enum class long_run_policy { lease, warn, ignore };

struct scheduler_options {
    std::size_t slot_count = 1; // concurrent runs
    std::size_t batch_size = 1; // tasks in one run, at most
    /// The most tasks that the worker holds, running or not; at least slot_count × batch_size.
    std::size_t prefetch = 1;
    /// A worker with a single queue divides the prefetch among this many consumers.
    std::size_t consumer_count = 1;
    /// A slot is only a place in an output buffer, so the worker may keep all of them filled.
    bool has_buffer_slots = false;
    std::chrono::milliseconds batch_wait{0}; // for a batch that is not full

    std::vector<std::uint32_t> weights = std::vector<std::uint32_t>(1, 1); // one for each queue
    bool is_strict = false; // the order of the queues counts, not their weights
    /// --poll: the worker keeps no consumer on an empty queue, unless that queue needs one.
    bool always_polls = false;
    std::uint64_t seed = 0; // decides which queue has the first turn
    poll_intervals polling = {};
    rate_limit rate = {};
    std::vector<permit_limit> shared_limits = {};
    std::optional<std::uint64_t> task_count_max = {};

    retry_policy retries = {};
    std::uint64_t breaker_threshold = 20; // consecutive failures; 0 turns the breaker off
    /// If false, the breaker counts only failures that suggest a broken command; see task_end.
    bool counts_every_failure = false;
    /// A run can crash the worker, so a task that is one crash away from its limit runs alone.
    bool isolates_suspects = true;

    /// The broker's consumer timeout.
    std::chrono::milliseconds ack_deadline{std::chrono::minutes{30}};
    long_run_policy long_runs = long_run_policy::lease;
    std::chrono::milliseconds lease_time{std::chrono::minutes{10}};

    bool kills_on_loss = false;     // --on-lost kill
    bool has_drain_timeout = false; // that timeout then replaces the outbox's limits after a stop
    /// If true, the rate limits count a run from scheduler::on_run_started(), not from action::run.
    bool awaits_run_starts = false;

    std::size_t queue_count() const { return weights.size(); }
    std::size_t prefetch_share(std::uint32_t weight) const {
        return prefetch * weight / std::accumulate(weights.begin(), weights.end(), std::size_t{0});
    }
    /// True if the worker takes tasks before it has a slot for them.
    bool prefetches() const { return prefetch > slot_count * batch_size; }
    /// The mean time between starts under the slowest rate; zero without a rate.
    std::chrono::nanoseconds start_interval() const {
        std::chrono::nanoseconds result = rate.interval;
        for (const permit_limit& each : shared_limits)
            result = std::max(result, each.interval());
        return result;
    }
    /// True if more than a free slot is needed to start a task.
    bool limits_starts() const {
        return rate.interval.count() > 0 || task_count_max || !shared_limits.empty();
    }
    bool has_several_queues() const { return queue_count() > 1; }
    /// True if a free slot alone does not justify giving a queue credit, so tasks are normally
    /// fetched.
    bool fetches_on_demand() const {
        return always_polls || has_several_queues() || !shared_limits.empty();
    }
};

} // namespace taskwire::tools::scheduling
