#pragma once

#include <commands/worker/scheduler/finished_tasks.hpp>

#include <cstddef>
#include <string_view>
#include <vector>

namespace taskwire::tools::scheduling {

struct running_task {
    task_identity identity = {};
    /// True if the broker may redeliver the task while it runs. Either the task's delivery was lost
    /// with its channel, or the task has moved to a lease and the acknowledgement of the original
    /// message may not have reached the broker.
    bool may_come_again = false;
    std::string_view lease = {}; // the lease queue that holds a copy of the task; "" if none does
};

/// Whether a delivery repeats a task that this worker has finished or is running.
enum class known_as {
    nothing,
    finished,      // the task is done, and only its acknowledgement was lost
    running,       // the task is running, and its redelivery was expected
    copy_of_lease, // the task is running, and this is the copy from its expired lease
};

struct recognition {
    known_as what = known_as::nothing;
    std::size_t run = 0; // the index in `running` of the task that the delivery repeats, if any
};

/// Recognizes the redelivery of a task that this worker is running or has finished, so that the
/// task does not run a second time. A doubtful delivery counts as unknown: if an unfinished task
/// were taken for a finished one, it would be acknowledged without a run, and be lost.
///
/// `is_again` is true if the delivery is marked as redelivered. A classic queue forgets that mark
/// when its node shuts down cleanly (RabbitMQ 4.3.5, rabbit_variable_queue.erl, terminate/2). So a
/// finished task is recognized even without the mark, if the broker certainly has not received the
/// task's acknowledgement.
///
/// `lease` is the lease queue from which the delivery has returned, or "". A finished task that is
/// recognized is removed from `finished`.
recognition recognize(const task_identity& task, bool is_again, std::string_view lease,
                      const std::vector<running_task>& running, finished_tasks& finished,
                      finished_tasks::clock::time_point now);

} // namespace taskwire::tools::scheduling
