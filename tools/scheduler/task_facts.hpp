#pragma once

#include <scheduler/crash_evidence.hpp>
#include <scheduler/finished_tasks.hpp>
#include <task_format/delay.hpp>

#include <chrono>
#include <cstdint>
#include <string>

namespace taskwire::tools::scheduling {

using time_point = std::chrono::steady_clock::time_point;
inline constexpr time_point never = time_point::max();

/// Names a delivery, and the task that it has brought. A number is never used again.
using delivery_number = std::uint64_t;

/// What a delivery tells of its task.
struct task_facts {
    std::string id = {}; // its message_id; else one that the worker has given it
    task_identity identity = {};
    crash_marks told = {};
    bool is_again = false;  // it may have begun to run before
    std::string lease = {}; // the queue of the lease that it has come back from, if there is one
    delay_left delay = {};
    bool fits_batch = true; // its body can be told from the others
};

} // namespace taskwire::tools::scheduling
