#pragma once

#include <commands/worker/report/event_text.hpp>
#include <commands/worker/scheduler/task_event.hpp>
#include <common/cli/log_record.hpp>

#include <string>
#include <string_view>

/// The lines of --log-format json. Programs parse these lines, so the names of events and fields
/// must not change.
namespace taskwire::tools::worker {

/// `line` is the event's human-readable message. Returns "" if `verbosity` suppresses the event.
std::string event_json(const scheduling::task_event& what, const event_line& line,
                       std::string_view queue, int verbosity);

} // namespace taskwire::tools::worker
