#pragma once

#include <commands/worker/intake/in_flight.hpp>
#include <commands/worker/scheduler/task_event.hpp>
#include <commands/worker/worker_options.hpp>

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>

namespace taskwire::tools::worker {

/// Names a run in events and in tagged output.
struct run_label {
    std::string task_id = {}; // empty for a long-lived child between two tasks
    std::uint64_t attempt = 0;
    std::optional<std::size_t> queue = {};
    std::size_t slot = 0; // from 0

    scheduling::task_event event(scheduling::event_kind kind, std::string text = {}) const {
        return {.kind = kind,
                .task_id = task_id,
                .error = std::move(text),
                .queue = queue,
                .attempt = attempt};
    }
};

run_label label_of(const held_delivery& task, std::size_t slot);

/// The event with which a runner reports that an attempt starts.
scheduling::task_event start_event(const held_delivery& task, const worker_options& options);

} // namespace taskwire::tools::worker
