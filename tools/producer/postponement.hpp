#pragma once

#include <producer/options.hpp>

#include <chrono>
#include <cstdint>
#include <optional>
#include <vector>

namespace taskwire::tools::producer {

/// When a task may begin at the earliest: so long after it is published, or at a time.
struct task_start {
    std::optional<std::chrono::milliseconds> delay = {};
    std::optional<std::chrono::system_clock::time_point> at = {};

    bool is_given() const { return delay || at; }
};

inline task_start start_of(const producer_options& options) {
    return {options.delay, options.begin_at};
}

/// When a task may begin, and where it waits until then.
struct postponement {
    std::optional<std::int64_t> not_before_ms = {};       // since 1970; nothing: at once
    std::optional<std::chrono::milliseconds> rung = {};   // nothing: QUEUE itself
    std::optional<std::chrono::milliseconds> due_in = {}; // of --delay: see delay_note

    friend bool operator==(const postponement&, const postponement&) = default;
};

/// For a task that is published `now`.
postponement postpone(const task_start& start, std::chrono::system_clock::time_point now);

/// The times of the rungs that tasks may need if the first is published `now`.
std::vector<std::chrono::milliseconds> needed_rungs(const task_start& start,
                                                    std::chrono::system_clock::time_point now);

} // namespace taskwire::tools::producer
