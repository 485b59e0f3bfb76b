#pragma once

#include <commands/worker/scheduler/finished_tasks.hpp>

#include <cstddef>
#include <string_view>
#include <vector>

namespace taskwire::tools::scheduling {

struct running_task {
    task_identity identity = {};
    /// Its delivery was lost, or the broker may not know that a lease has replaced it.
    bool may_come_again = false;
    std::string_view lease = {}; // its queue, if the broker has a copy there
};

/// What a worker knows of a delivery.
enum class known_as {
    nothing,
    finished,      // only its acknowledgement was lost
    running,       // and was expected to come again
    copy_of_lease, // of a running task: its lease is over
};

struct recognition {
    known_as what = known_as::nothing;
    std::size_t run = 0; // its place in the list, if it runs
};

/// Recognizes tasks that the broker delivers again though they run here or are done: they must not
/// run a second time. Neither may an unfinished one be taken for finished: its last copy would go.
/// `is_again`: the broker says that it has delivered it before. It forgets that when the node of a
/// classic queue is stopped in order (RabbitMQ 4.3.5, rabbit_variable_queue.erl, terminate/2), so a
/// finished task that it surely holds is recognized without.
/// `lease`: the queue that the delivery comes from, if it is such a copy. Forgets the finished task
/// that it has found.
recognition recognize(const task_identity& task, bool is_again, std::string_view lease,
                      const std::vector<running_task>& running, finished_tasks& finished,
                      finished_tasks::clock::time_point now);

} // namespace taskwire::tools::scheduling
