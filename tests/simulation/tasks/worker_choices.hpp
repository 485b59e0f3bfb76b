#pragma once

#include <simulation/tasks/worker.hpp>

/// What a seed decides about a worker's options.
namespace taskwire::simulation::tasks {

/// Draws the queues and their weights, a rate, and the size of batches.
void draw_scheduling(worker_options& options, dice& roll);
/// Sets the options of a worker without a command, as make_scheduler_options does.
void leave_out_command(worker_options& options, bool has_large_buffer);
/// Sets the options for --stay-open, with or without --prefetch.
void stay_open(worker_options& options, dice& roll);
/// Draws --shared-jobs and --shared-rate, as far as the worker's other options allow them.
shared_limits::settings draw_shared_limits(worker_options& options, dice& roll);
/// Draws the options that make a worker exit, such as --max-tasks, and its --drain-timeout.
void draw_ends(worker_options& options, dice& roll, bool has_no_faults);
/// Draws what the worker lacks: its command, retry queues, the permission to publish, reconnects
/// or leases. It may also stop at a failed task.
void draw_restrictions(worker_options& options, dice& roll);

} // namespace taskwire::simulation::tasks
