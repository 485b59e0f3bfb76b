#pragma once

#include <commands/worker/options/options.hpp>
#include <commands/worker/scheduler/lifecycle.hpp>
#include <commands/worker/scheduler/options.hpp>
#include <common/cli/command_line.hpp>
#include <common/units/rate.hpp>

#include <string>
#include <vector>

/// The options that say which tasks a worker takes, and how fast: queues, rate, batches.
namespace taskwire::tools::worker {

/// Their values as they were typed.
struct raw_scheduling {
    std::vector<std::string> queues;
    std::string instance; // of a systemd unit, still escaped
    std::optional<std::uint16_t> burst;
    std::optional<std::uint16_t> shared_jobs;
    std::optional<typed_rate> shared_rate;
    std::optional<std::uint32_t> shared_burst;
};

option_group scheduling_options(worker_options& out, raw_scheduling& raw);

/// Sets the queues and the command, from --queue, --instance and the operands of these arguments.
/// *Errors*: throws usage_error.
void read_operands(const std::vector<std::string>& arguments, const command_line& line,
                   const raw_scheduling& raw, worker_options& out);

/// Checks the scheduling options against all other options. *Errors*: throws usage_error.
void complete_scheduling(const raw_scheduling& raw, worker_options& options);

scheduling::scheduler_options make_scheduler_options(const worker_options& from);
scheduling::lifecycle_options make_lifecycle_options(const worker_options& from);

} // namespace taskwire::tools::worker
