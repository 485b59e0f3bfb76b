#pragma once

#include <cstdint>
#include <string>

namespace taskwire::tools::producer {

/// What became of a task.
enum class task_outcome { confirmed, returned, nacked, unknown, refused, unsent };

/// A task that was read, until it and all tasks before it are settled.
struct tracked_task {
    std::string id = {};          // kept only for --print and --wait
    std::string rejected = {};    // what --rejects gets unless it is confirmed; "" if nothing
    std::string file = {};        // "" if it does not come from a file
    std::string routing_key = {}; // its rung; or, with --jsonl, its key for an exchange
    std::uint64_t number = 0;
    std::uint64_t line = 0;
    std::uint64_t size = 0; // bytes of its body
    /// Where the --rejects file holds it already, in place of `rejected`; 0 and 0 if it does not.
    std::uint64_t held_begin = 0;
    std::uint64_t held_end = 0;
};

struct task_counts {
    std::uint64_t confirmed = 0;
    std::uint64_t returned = 0;
    std::uint64_t nacked = 0;
    std::uint64_t unknown = 0;
    std::uint64_t refused = 0;
    std::uint64_t unsent = 0; // read when the producer was already to stop
    std::uint64_t confirmed_bytes = 0;

    std::uint64_t errors() const { return returned + nacked + refused; }
    std::uint64_t settled() const { return confirmed + errors() + unknown; }
};

} // namespace taskwire::tools::producer
