#pragma once

#include <scheduler/task_event.hpp>
#include <worker/report/event_text.hpp>

#include <string>
#include <string_view>

/// The lines of --log-format json. Programs read them: a name, once here, stays.
namespace taskwire::tools::worker {

/// A message that is about no task; see reporter::formatter.
std::string message_json(std::string_view level, std::string_view text, std::string_view remedy);

/// `line` is what people are told of the event. Returns "" if it is not for this verbosity.
std::string event_json(const scheduling::task_event& what, const event_line& line,
                       std::string_view queue, int verbosity);

} // namespace taskwire::tools::worker
