#pragma once

#include <cstdint>
#include <string>

namespace taskwire::tools::producer {

/// What became of a task.
enum class task_outcome { confirmed, returned, nacked, unknown, refused, unsent };

/// A task that was read, until it and all tasks before it are settled.
struct tracked_task {
    std::string id = {}; // kept only for --print and --wait
    /// The text for the --rejects file if the task is not confirmed; "" if there is none.
    std::string rejected = {};
    std::string file = {}; // "" if it does not come from a file
    /// The name of the task's delay queue or, with --jsonl, the task's own key for an exchange.
    std::string routing_key = {};
    std::uint64_t number = 0;
    std::uint64_t line = 0;
    std::uint64_t size = 0; // bytes of its body
    /// If the --rejects file already contains the task, this byte range is used instead of
    /// `rejected`. Otherwise both offsets are 0.
    std::uint64_t held_begin = 0;
    std::uint64_t held_end = 0;
};

struct task_counts {
    std::uint64_t confirmed = 0;
    std::uint64_t returned = 0;
    std::uint64_t nacked = 0;
    std::uint64_t unknown = 0;
    std::uint64_t refused = 0;
    std::uint64_t unsent = 0; // tasks that were read after the producer started to stop
    std::uint64_t confirmed_bytes = 0;

    std::uint64_t errors() const { return returned + nacked + refused; }
    std::uint64_t settled() const { return confirmed + errors() + unknown; }
};

} // namespace taskwire::tools::producer
