#pragma once

#include <commands/worker/task.hpp>

#include <functional>
#include <string>
#include <string_view>
#include <vector>

namespace taskwire::tools::worker {

/// The child's variables about its task, as NAME=value: TASK_ID (see file_name_of), TASK_ATTEMPT
/// and so on, and TASK_H_<HEADER> for headers with a scalar value (name in upper case, with _ for
/// all but letters and digits). Absent properties have no variable. Values with NUL and headers
/// over 32 KiB are only in the metadata, because exec could not pass them.
/// Several headers can map to the same variable, which then holds the first header's value. So each
/// header whose variable collides with another, or whose name is not ASCII, also gets TASK_H_0x<the
/// name's bytes in hex>. `warn` is called with a message about the first collision.
/// TRACEPARENT and TRACESTATE are set from the task's headers of those names, if they are valid.
/// *Units*: TASK_TIMEOUT in seconds, with a fraction if it needs one; TASK_TIMESTAMP since 1970.
std::vector<std::string> task_environment(const task_info& task,
                                          const std::function<void(std::string_view)>& warn = {});

/// The variables of a long-lived child, which starts without a task. `queue` is "" if the worker
/// has several queues, and `timeout` is 0 if there is no timeout.
std::vector<std::string> slot_environment(std::uint64_t slot, std::string_view queue,
                                          std::chrono::milliseconds timeout);

} // namespace taskwire::tools::worker
