#pragma once

#include <cstddef>
#include <vector>

#include <simulation/tasks/book.hpp>

namespace taskwire::simulation::tasks {

/// The tasks of one seed.
std::vector<task_plan> draw_plans(dice& roll, time_point begin, duration ack_deadline,
                                  bool has_no_faults, bool workers_must_survive, bool may_end,
                                  std::size_t queue_count);

/// True if all attempts of all tasks take little time, with their delays.
bool are_short(const std::vector<task_plan>& plans, const tools::retry_delays& retries);

/// Adds enough short tasks for the consumers that bring whole batches.
void add_short_backlog(std::vector<task_plan>& plans, dice& roll, time_point begin,
                       std::size_t count);

/// For workers with --reply and --then.
void add_results(std::vector<task_plan>& plans, dice& roll, bool has_no_faults);

/// For a worker without a command: a body never fails, and is not known again.
std::vector<task_plan> as_bodies(std::vector<task_plan> plans);

} // namespace taskwire::simulation::tasks
