#pragma once

#include <commands/worker/report/event_text.hpp>
#include <commands/worker/scheduler/task_event.hpp>
#include <common/cli/log_record.hpp>

#include <string>
#include <string_view>

/// The lines of --log-format json. Programs read them: a name, once here, stays.
namespace taskwire::tools::worker {

/// `line` is what people are told of the event. Returns "" if it is not for this verbosity.
std::string event_json(const scheduling::task_event& what, const event_line& line,
                       std::string_view queue, int verbosity);

} // namespace taskwire::tools::worker
