#pragma once

#include <commands/schedule/crontab.hpp>
#include <common/cli/shared_options.hpp>
#include <common/health/address.hpp>

namespace taskwire::tools::schedule {

struct schedule_options {
    shared_options shared;
    crontab table;
    std::string file; // "" if the entry is on the command line
    std::string name; // --name: the name of the entry on the command line
    zone local;
    std::size_t catch_up = 1; // how many missed runs of an entry are published
    std::optional<std::chrono::milliseconds> ttl;
    std::optional<std::uint64_t> next_count;
    std::optional<instant> from;
    std::optional<health::address> health_address;
    bool logs_json = false;
    bool shows_status = false;
    bool prints_json = false;
    std::chrono::milliseconds grace = std::chrono::minutes{1};
};

/// Returns the text to print instead of running, for --help and --version.
/// *Errors*: throws usage_error.
std::optional<std::string> parse_schedule_options(const std::vector<std::string>& arguments,
                                                  schedule_options& out);

/// Reads the file of --file. *Errors*: throws usage_error.
crontab read_crontab(const schedule_options& options, std::vector<std::string>& warnings);

command_table manual_table();

} // namespace taskwire::tools::schedule
