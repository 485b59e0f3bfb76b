#pragma once

#include <scheduler/finished_tasks.hpp>

#include <cstddef>
#include <optional>
#include <string_view>
#include <vector>

namespace taskwire::tools::scheduling {

/// Who settles a task that runs here.
enum class settler {
    nobody,         // its delivery was lost, and comes again
    delivery,       // its own
    lease,          // see lease
    unproven_lease, // the same, but the delivery may come again
};

struct running_task {
    task_identity identity = {};
    settler by = settler::delivery;
    std::string_view lease = {}; // its queue, if the broker has a copy there
};

/// `has_delivery`: its own still settles it. `lease`: the queue of its lease, if it has one.
/// `may_come_again`: the broker may not know yet that the lease has taken the delivery's place.
running_task describe_run(task_identity identity, bool has_delivery,
                          std::optional<std::string_view> lease, bool may_come_again);

/// What a worker knows of a delivery.
enum class known_as {
    nothing,
    finished,          // only its acknowledgement was lost
    running,           // and nothing settles it
    copy_of_lease,     // of a running task: its lease is over
    replaced_by_lease, // of a running task: the lease has a copy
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
