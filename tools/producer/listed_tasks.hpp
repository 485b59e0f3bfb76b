#pragma once

#include <producer/options.hpp>
#include <producer/tracker.hpp>

#include <cstdint>
#include <string>

/// The tasks that are listed on the command line: each BODY, or each file of --file.
namespace taskwire::tools::producer {

struct listed_task {
    tracked_task task;
    std::string body = {};
    std::string fault = {}; // why it is refused; "" if it is not
};

std::uint64_t count_listed_tasks(const producer_options& options);

/// `number` counts from 1. Blocks while it reads a file.
listed_task load_listed_task(const producer_options& options, std::uint64_t number);

} // namespace taskwire::tools::producer
