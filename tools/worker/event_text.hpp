#pragma once

#include <desk/order.hpp>
#include <desk/task_event.hpp>

#include <chrono>
#include <string>
#include <string_view>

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
};

/// The line that tells people of an event.
event_line describe(const desk::task_event& what, const event_context& where);

/// An order in a few words, for -vv; "" for an event. Numbers name deliveries.
std::string describe(const desk::any_order& what);

} // namespace taskwire::tools::worker
