#pragma once

#include <commands/worker/options/options.hpp>
#include <commands/worker/options/scheduling_options.hpp>
#include <common/cli/option.hpp>

#include <string>

namespace taskwire::tools::worker {

/// Parsed values, not yet checked against each other.
struct raw_options {
    std::string shell_line;
    std::string body_name = "{}";
    std::string failed_queue;
    raw_scheduling scheduling;
    bool prints_bodies = false;
    bool wants_stdin = false;
    bool wants_no_stdin = false;
    bool passes_url = false;
};

/// The options of `taskwire worker`, which store their values in `out` and `raw`.
command_table table_of(worker_options& out, raw_options& raw);

} // namespace taskwire::tools::worker
