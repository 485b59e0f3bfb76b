#pragma once

#include <commands/worker/scheduler/crash_evidence.hpp>
#include <commands/worker/scheduler/finished_tasks.hpp>
#include <commands/worker/scheduler/types.hpp>
#include <common/task_format/format.hpp>

#include <string>

namespace taskwire::tools::scheduling {

/// What the scheduler needs to know about a delivered message.
struct task_facts {
    /// Its message id, or one that the worker has made up. If it is empty, the scheduler does not
    /// track the task's acknowledgement.
    std::string id = {};
    task_identity identity = {};
    crash_marks marks = {};
    bool is_again = false;  // it may have started before
    std::string lease = {}; // the lease queue that it has come back from, if any
    delay_left delay = {};
    bool fits_batch = true; // its body can be delimited in a batch's input
    bool wants_reply = false;
    std::size_t reply_address = 0; // a hash of reply_to
    /// True if the task was delivered to a consumer that asks for an unlimited consumer timeout. A
    /// basic.get cannot ask for that.
    bool extends_timeout = true;
    bool is_from_classic_queue = false; // a classic queue's timeout cannot be extended
    bool is_cancelled = false;          // by an operator
    bool has_waited = false;            // it has come from a retry queue
};

/// Names a task that the scheduler no longer holds.
struct task_name {
    task_identity identity = {};
    std::string id = {};
};

} // namespace taskwire::tools::scheduling
