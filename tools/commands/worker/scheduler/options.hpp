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
    /// While no task is ready, the pause between polls grows up to this limit.
    std::chrono::milliseconds idle{250};
    /// A worker that has no room for a task still polls at this interval, to notice a deleted
    /// queue.
    std::chrono::milliseconds busy{2'000};
    /// The interval between probes of a queue that reports no tasks; see action::fetch. A probe
    /// also keeps the queue from expiring. The interval is long because a probe needs the control
    /// connection, which should be closed for most of the time.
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
    /// A worker with a single queue divides the prefetch among this many consumers; but see
    /// consumer_count_max.
    std::size_t consumer_count = 1;
    /// True if tasks are printed rather than run. A slot is then only a place in the output buffer,
    /// so the worker may keep all slots filled.
    bool has_buffer_slots = false;
    /// How long a partial batch waits for more tasks.
    std::chrono::milliseconds batch_wait{0};

    std::vector<std::uint32_t> weights = std::vector<std::uint32_t>(1, 1); // one for each queue
    bool is_strict = false; // --strict: serve the queues in order, and ignore their weights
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
    /// If true, a task that is one crash away from its crash limit runs alone, because the run
    /// could crash the worker and interrupt other tasks.
    bool isolates_suspects = true;

    /// The broker's consumer timeout.
    std::chrono::milliseconds ack_deadline{std::chrono::minutes{30}};
    long_run_policy long_runs = long_run_policy::lease;
    std::chrono::milliseconds lease_time{std::chrono::minutes{10}};

    bool kills_on_loss = false; // --on-lost kill
    /// If true, the drain timeout replaces the outbox's own time limits after a stop signal.
    bool has_drain_timeout = false;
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
    /// True if the worker normally fetches tasks instead of keeping consumers, because a free slot
    /// alone does not mean that the next task of a given queue may start.
    bool fetches_on_demand() const {
        return always_polls || has_several_queues() || !shared_limits.empty();
    }
};

} // namespace taskwire::tools::scheduling
