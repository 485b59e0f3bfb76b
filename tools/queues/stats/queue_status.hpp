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

/// Empty if it is unknown.
using count = std::optional<std::uint64_t>;
/// The number of ready tasks, by the name of a queue.
using queue_lengths = std::map<std::string, std::uint64_t>;

enum class queue_state { available, missing, unavailable, forbidden };

/// How much a status may cost the broker. A quorum queue whose leader is busy or missing reports
/// zeros, and only basic.get tells the difference. But that can catch a task that is just arriving.
enum class rigor {
    light,      // zeros are believed
    usual,      // zeros are proven, unless workers are active
    proven,     // all zeros are proven, and round delays are tried
    exhaustive, // and what was missing before is checked again
};

/// The best source that the names of a queue's retry and lease queues have come from.
enum class name_source {
    options, // the default delays and --retry
    round_delays,
    workers,
    listing, // of the management API
};

/// Whether all workers that take part in roll calls listen where the questions went.
enum class roll_call_coverage {
    complete,
    moving,  // a node has just stopped or returned, and some may still be changing queues
    unknown, // a node does not answer, and some may not have noticed
};

/// A queue and its workers at one moment. All views of a queue are made from this.
struct queue_status {
    std::string queue;
    queue_state state = queue_state::available;
    std::optional<advice> problem = {}; // unless it is available

    count ready = {};
    count waiting = {}; // for a retry, a delay, or the end of a lost lease
    count failed = {};
    count consumers = {};
    std::optional<bool> is_paused = {};
    queue_lengths retry_queues = {};  // those that exist
    queue_lengths failed_queues = {}; // the same
    name_source names = name_source::workers;

    std::vector<worker_report> workers = {};
    count silent_workers = {};           // they take part in roll calls, but have not answered
    std::vector<std::string> notes = {}; // why something is unknown
    bool is_partial = false;             // nobody has asked for `waiting` and `failed`

    std::string roll_call_queue = {};
    roll_call_coverage coverage = roll_call_coverage::complete;
    std::optional<error> roll_call_refusal = {}; // why the questions could not be sent

    void add_note(const std::string& text) {
        if (std::ranges::count(notes, text) == 0)
            notes.push_back(text);
    }

    /// True if no retry or lease queue can have been overlooked.
    bool is_complete() const { return names == name_source::listing; }
    /// True if `waiting` may well be too low, because no worker has named its queues.
    bool is_lower_bound() const { return waiting && names < name_source::workers; }
    /// True if waiting will probably not help.
    bool is_mistaken() const {
        return state == queue_state::missing || state == queue_state::forbidden;
    }
    /// Over the workers that have answered.
    std::uint64_t sum(std::uint64_t worker_report::* field) const {
        std::uint64_t result = 0;
        for (const worker_report& each : workers)
            result += each.*field;
        return result;
    }
    /// The consumers that no answer accounts for.
    count other_consumers() const {
        const std::uint64_t known = sum(&worker_report::consumers);
        return consumers ? count(*consumers > known ? *consumers - known : 0) : std::nullopt;
    }
    std::uint64_t unexplained_count() const {
        return other_consumers().value_or(0) + silent_workers.value_or(0);
    }
    /// A sum, unless somebody who has not answered may add to it.
    count total(std::uint64_t worker_report::* field) const {
        return other_consumers() == 0U && silent_workers == 0U ? count(sum(field)) : std::nullopt;
    }
};

} // namespace taskwire::tools::stats
