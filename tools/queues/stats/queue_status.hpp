#pragma once

#include <common/task_format/roll_call.hpp>
#include <queues/broker/advice.hpp>

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

namespace taskwire::tools::stats {

/// A number of tasks, consumers or workers; empty if it is unknown.
using count = std::optional<std::uint64_t>;
/// The number of ready tasks, by the name of a queue.
using queue_lengths = std::map<std::string, std::uint64_t>;

enum class queue_state { available, missing, unavailable, forbidden };

/// How thoroughly the counts of a status are verified. A quorum queue whose leader is busy or
/// missing reports zeros, and only basic.get shows whether the queue is really empty. The drawback
/// is that basic.get can fetch a task that is just arriving.
enum class rigor {
    light,  // counts of zero are not verified
    usual,  // zeros are verified with basic.get, unless the workers make them plausible
    proven, // all zeros are verified, and the round delays are tried
    /// Like proven, and queues that were missing are checked again. An empty work queue is verified
    /// even if it has consumers; see proof::always.
    exhaustive,
};

/// The best source that the names of a queue's retry and lease queues have come from.
enum class name_source {
    options, // the default delays and --retry
    round_delays,
    workers,
    listing, // the management API's list of queues
};

/// Whether a roll call can have reached all workers. Workers switch to a standby queue while the
/// node of the roll-call queue is down, so some may not listen where the questions were sent.
enum class roll_call_coverage {
    complete,
    moving,  // a node has just stopped or returned, and some workers may still be changing queues
    unknown, // a node does not answer, and some workers may not have noticed
};

/// A queue and its workers at one moment. Every command that displays a queue's state uses this
/// struct.
struct queue_status {
    std::string queue;
    queue_state state = queue_state::available;
    std::optional<advice> problem = {}; // set unless the queue is available

    count ready = {};
    count waiting = {}; // tasks that wait for a retry, a delay, or the end of a lost lease
    count failed = {};
    count consumers = {};
    std::optional<bool> is_paused = {};
    queue_lengths retry_queues = {};  // only queues that exist
    queue_lengths failed_queues = {}; // only queues that exist
    name_source names = name_source::workers;
    count lease_markers = {}; // empty if their queue is missing, or was not checked
    /// Tasks that the queue itself delays, and that no other count includes; see held_back_counter.
    std::uint64_t held_back = 0;
    std::uint64_t held_back_failed = 0; // the same in the failed queue; `failed` includes them

    std::vector<worker_report> workers = {};
    count silent_workers = {};           // workers that listen, but have not answered
    std::vector<std::string> notes = {}; // why something is unknown
    bool is_partial = false;             // `waiting` and `failed` were not counted

    std::string roll_call_queue = {};
    roll_call_coverage coverage = roll_call_coverage::complete;
    std::optional<error> roll_call_refusal = {}; // why the roll call could not be sent

    void add_note(const std::string& text) {
        if (std::ranges::count(notes, text) == 0)
            notes.push_back(text);
    }

    /// True if no retry or lease queue can have been overlooked.
    bool is_complete() const { return names == name_source::listing; }
    /// True if `waiting` may well be too low, because the workers' retry delays are unknown.
    bool is_lower_bound() const { return waiting && names == name_source::options; }
    /// True if a task may wait in a lease queue whose name is unknown, because its worker is gone.
    bool may_have_lost_lease() const {
        return lease_markers > 0U && !is_complete() &&
               std::ranges::none_of(workers, &worker_report::runs_leased_task);
    }
    /// True if the queue is missing or forbidden, which waiting will probably not change.
    bool is_missing_or_forbidden() const {
        return state == queue_state::missing || state == queue_state::forbidden;
    }
    /// Adds up a field over the workers that have answered.
    std::uint64_t sum(std::uint64_t worker_report::* field) const {
        std::uint64_t result = 0;
        for (const worker_report& each : workers)
            result += each.*field;
        return result;
    }
    /// The number of consumers that do not belong to a worker that has answered the roll call.
    count other_consumers() const {
        const std::uint64_t known = sum(&worker_report::consumers);
        return consumers ? count(*consumers > known ? *consumers - known : 0) : std::nullopt;
    }
    std::uint64_t unexplained_count() const {
        return other_consumers().value_or(0) + silent_workers.value_or(0);
    }
    /// Like sum(), but unknown if a worker or consumer that has not answered may add to the total.
    count total(std::uint64_t worker_report::* field) const {
        return other_consumers() == 0U && silent_workers == 0U ? count(sum(field)) : std::nullopt;
    }
};

} // namespace taskwire::tools::stats
