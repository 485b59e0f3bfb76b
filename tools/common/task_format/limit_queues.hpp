#pragma once

#include <common/task_format/format.hpp>

#include <chrono>
#include <cstdint>
#include <string>
#include <vector>

namespace taskwire::tools {

inline constexpr std::uint32_t shared_burst_max = 100'000;
/// The longest lifetime of a message in limit_queues::starts. Such a message records the start of a
/// task, and must expire before the unused queue does.
inline constexpr std::chrono::days record_lifetime_max{2};

/// The queues of a limit that workers share. They hold no tasks, and expire when nobody uses them.
struct limit_queues {
    planned_queue permits; // each consumer is a permit
    planned_queue line;    // each consumer is a worker that waits for a permit
    planned_queue starts;  // for a slow rate: one message per start that counts against the rate
    bool is_rate = false;

    std::vector<planned_queue> all() const {
        return is_rate ? std::vector{permits, line, starts} : std::vector{permits, line};
    }
};

/// *Errors*: throws queue_name_error.
inline limit_queues plan_limit_queues(const std::string& limit_name, bool is_rate) {
    constexpr std::chrono::milliseconds expiry = std::chrono::days{3};
    const std::string name = limit_name + (is_rate ? ".shared-rate" : ".shared-jobs");
    table arguments;
    arguments.append("x-queue-type", "quorum");
    arguments.append("x-expires", std::int64_t{expiry.count()});
    return {
        {name, arguments}, {name + ".waiting", arguments}, {name + ".starts", arguments}, is_rate};
}

} // namespace taskwire::tools
