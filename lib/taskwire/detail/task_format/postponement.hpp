#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <vector>

namespace taskwire::detail::task_format {

/// The earliest start of a task: a delay after it is published, or a point in time.
struct task_start {
    std::optional<std::chrono::milliseconds> delay = {};
    std::optional<std::chrono::system_clock::time_point> at = {};

    bool is_given() const { return delay || at; }
};

/// When a new task may start, and where it waits first.
struct postponement {
    std::optional<std::int64_t> not_before_ms = {}; // since 1970; empty: at once
    /// The time of the retry queue to publish to; empty: the work queue itself.
    std::optional<std::chrono::milliseconds> retry_queue = {};
    // The part of a relative delay (--delay) that remains after `retry_queue`; see `delay_note`.
    std::optional<std::chrono::milliseconds> due_in = {};

    friend bool operator==(const postponement&, const postponement&) = default;
};

/// For a task that is published `now`.
postponement postpone(const task_start& start, std::chrono::system_clock::time_point now);

/// The times of the retry queues that tasks may need if the first is published `now`.
std::vector<std::chrono::milliseconds>
needed_delay_queues(const task_start& start, std::chrono::system_clock::time_point now);

} // namespace taskwire::detail::task_format
