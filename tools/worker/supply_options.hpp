#pragma once

#include <cli/command_line.hpp>
#include <scheduler/desk_options.hpp>
#include <scheduler/shift.hpp>
#include <worker/options.hpp>

#include <string>
#include <vector>

/// The options that say which tasks a worker takes, and how fast: queues, rate, batches.
namespace taskwire::tools::worker {

/// Their values as they were typed.
struct raw_supply {
    std::vector<std::string> queues;
    std::string instance; // of a systemd unit, still escaped
    std::optional<std::uint16_t> burst;
};

option_group supply_options(worker_options& out, raw_supply& raw);

/// Sets the queues and the command, from --queue, --instance and the operands of these arguments.
/// *Errors*: throws usage_error.
void read_operands(const std::vector<std::string>& arguments, const command_line& line,
                   const raw_supply& raw, worker_options& out);

/// Checks them against all other options. *Errors*: throws usage_error.
void complete_supply(const raw_supply& raw, worker_options& options);

scheduling::desk_options make_desk_options(const worker_options& from);
scheduling::shift_options make_shift_options(const worker_options& from);

} // namespace taskwire::tools::worker
