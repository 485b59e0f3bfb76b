#pragma once

#include <common/cli/shared_options.hpp>
#include <common/units/rate.hpp>
#include <queues/broker/retry_delays.hpp>

#include <chrono>
#include <optional>
#include <string>
#include <vector>

namespace taskwire::tools::topology {

struct work_queue_names {
    std::string work;
    std::string failed;
};

enum class action { compare, print_commands, print_definitions, prune };

/// The command line of `taskwire topology`.
struct topology_options {
    shared_options shared;
    std::string api_url;
    std::vector<work_queue_names> queues;
    retry_delays retries;
    bool has_priorities = false; // some tasks have a high one
    bool has_schedule = false;
    std::optional<std::uint16_t> shared_jobs; // only whether these two are given matters
    std::optional<typed_rate> shared_rate;
    std::optional<std::uint32_t> shared_burst;
    std::string limit_name; // "": that of each queue
    action what = action::compare;
    std::vector<std::chrono::milliseconds> former_delays; // prune: besides the usual ones
    bool is_confirmed = false;                            // --yes
    /// Between two looks at what is to be deleted.
    std::chrono::milliseconds settle_time{200'000};
};

/// Reads the command line (without the words before QUEUE), the environment and the file of
/// --config. Returns the text that --help or --version asks for; nothing if the tool is to go on.
/// *Errors*: throws usage_error.
std::optional<std::string> parse_topology_options(const std::vector<std::string>& arguments,
                                                  topology_options& out);

/// The options with their defaults, for the manual.
command_table manual_table();

} // namespace taskwire::tools::topology
