#pragma once

#include <producer/options.hpp>
#include <producer/tracker.hpp>

#include <optional>
#include <string>

/// The results of a run: lines on stdout, an exit status.
namespace taskwire::tools::producer {

/// The line of --print for a confirmed task, with its newline; "" for none.
std::string print_line(print_choice choice, const tracked_task& task);

/// What decides the exit status of a run.
struct run_end {
    task_counts counts;
    bool input_finished = false;         // all tasks were read and published
    bool output_failed = false;          // stdout or --rejects could not be written
    int second_signal = 0;               // 0 = none
    std::optional<exit_code> fault = {}; // a fault that stopped the run
    bool has_bad_lines = false;          // of --jsonl
};

int exit_status(const run_end& end);

} // namespace taskwire::tools::producer
