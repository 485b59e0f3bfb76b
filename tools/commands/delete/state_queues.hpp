#pragma once

#include <queues/stats/status_reader.hpp>

#include <string>
#include <vector>

namespace taskwire::tools::admin {

/// The queues that hold the state of a work queue's schedules and shared limits.
struct state_queues {
    bool has_schedule = false;
    std::vector<std::string> limit_queue_names;
    std::vector<std::string> limits_in_use;
};

/// Finds the state queues of the work queue in `status`. Omits queues that the user may not delete,
/// and queues that have a state queue's name but different arguments.
asio::awaitable<state_queues> find_state_queues(stats::status_reader& reader,
                                                const stats::queue_status& status);

} // namespace taskwire::tools::admin
