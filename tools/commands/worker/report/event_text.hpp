#pragma once

#include <commands/worker/scheduler/actions.hpp>
#include <commands/worker/scheduler/lifecycle.hpp>
#include <commands/worker/scheduler/task_event.hpp>
#include <commands/worker/worker_options.hpp>

#include <chrono>
#include <string>
#include <string_view>
#include <vector>

namespace taskwire::tools::worker {

enum class event_level { silent, detail, info, warning, error };

struct event_line {
    event_level level = event_level::silent;
    std::string text = {};
};

/// What the texts name besides the event.
struct event_context {
    std::string_view failed_queue;
    std::chrono::milliseconds ack_deadline{0};
    std::string_view queue = {}; // "" if the worker has only one
    std::string_view body = {};  // of the task; "" unless the line goes to a terminal
};

/// The line that tells people of an event.
event_line describe(const scheduling::task_event& what, const event_context& where);

/// The same for the end of a worker that is connected to `hosts`.
event_line describe(const scheduling::lifecycle_event& what, const worker_options& options,
                    std::string_view hosts);

/// "2 tasks (a, b)"; "" if there are none.
std::string describe_tasks(const std::vector<std::string>& ids);

/// An action in a few words, for -vv; "" for an event. Numbers name deliveries.
std::string describe(const scheduling::any_action& action);

} // namespace taskwire::tools::worker
