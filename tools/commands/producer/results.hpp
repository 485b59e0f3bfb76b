#pragma once

#include <commands/producer/options.hpp>
#include <commands/producer/tracked_task.hpp>
#include <common/cli/exit_code.hpp>
#include <common/console/summary.hpp>
#include <common/task_format/format.hpp>

#include <optional>
#include <string>

/// The results of a run: messages about its tasks, lines on stdout, an exit status.
namespace taskwire::tools::producer {

/// "task 3 (line 4)"
std::string label_of(const tracked_task& task, input_kind input);

/// The line of --print for a confirmed task, with its newline; "" for none.
std::string print_line(print_choice choice, const tracked_task& task);

/// The line of --wait --print json, with its newline.
std::string result_line(const tracked_task& task, const reply_status& status,
                        std::string_view output);

/// What decides the exit status of a run.
struct run_end {
    task_counts counts;
    bool input_finished = false;         // all tasks were read and published
    bool output_failed = false;          // stdout or --rejects could not be written
    int second_signal = 0;               // 0 = none
    std::optional<exit_code> fault = {}; // a fault that stopped the run
    bool has_bad_lines = false;          // of --jsonl, --csv or --records
    result_counts results = {};          // of --wait
};

int exit_status(const run_end& end);

} // namespace taskwire::tools::producer
