#pragma once

#include <broker/advice.hpp>
#include <task_format/roll_call.hpp>

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace taskwire::tools::status {

/// Empty if it is unknown.
using count = std::optional<std::uint64_t>;

enum class queue_state { available, missing, unavailable, forbidden };

/// A queue and its workers at one moment. All views of a queue are made from this.
struct queue_status {
    std::string queue;
    queue_state state = queue_state::available;
    std::optional<advice> problem = {}; // unless it is available

    count ready = {};
    count waiting = {}; // for a retry or a delay
    count failed = {};
    count consumers = {};
    std::optional<bool> is_paused = {};
    std::vector<std::string> retry_queues = {}; // those that exist

    std::vector<worker_report> workers = {};
    count silent_workers = {};           // they take part in roll calls, but have not answered
    std::vector<std::string> notes = {}; // why something is unknown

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
    /// A sum, unless somebody who has not answered may add to it.
    count total(std::uint64_t worker_report::* field) const {
        return other_consumers() == 0U && silent_workers == 0U ? count(sum(field)) : std::nullopt;
    }
};

} // namespace taskwire::tools::status
