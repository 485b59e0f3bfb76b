#pragma once

#include <simulation/tasks/worker.hpp>

/// What a seed decides about a worker's options.
namespace taskwire::simulation::tasks {

/// Several queues, a rate, batches.
void draw_scheduling(worker_options& options, dice& roll);
/// As make_scheduler_options does.
void leave_out_command(worker_options& options, bool has_large_buffer);
/// Likewise for --stay-open, with or without --prefetch.
void stay_open(worker_options& options, dice& roll);
/// --shared-jobs and --shared-rate, as far as its other options allow them.
shared_limits::settings draw_shared_limits(worker_options& options, dice& roll);
/// The ends that its options ask for.
void draw_ends(worker_options& options, dice& roll, bool has_no_faults);
/// What it lacks, or may not do.
void draw_restrictions(worker_options& options, dice& roll);

} // namespace taskwire::simulation::tasks
