#pragma once

#include <cstddef>
#include <vector>

#include <simulation/tasks/book.hpp>

namespace taskwire::simulation::tasks {

/// Draws the tasks of one seed. A graceful stop does not count as a fault.
std::vector<task_plan> draw_plans(dice& roll, time_point begin, duration ack_deadline,
                                  bool has_no_faults, bool workers_must_survive, bool may_end,
                                  std::size_t queue_count);

/// True if all attempts of all tasks take little time, with their delays.
bool are_short(const std::vector<task_plan>& plans, const tools::retry_delays& retries);

/// Adds enough short tasks for the consumers that bring whole batches.
void add_short_backlog(std::vector<task_plan>& plans, dice& roll, time_point begin,
                       std::size_t count);

/// Gives the tasks replies and chained tasks, for workers with --reply and --then.
void add_results(std::vector<task_plan>& plans, dice& roll, bool has_no_faults);

/// Adapts the tasks to a worker without a command: they never fail, and have no id by which the
/// worker could recognize a redelivery.
std::vector<task_plan> as_bodies(std::vector<task_plan> plans);

} // namespace taskwire::simulation::tasks
