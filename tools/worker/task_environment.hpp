#pragma once

#include <worker/task_info.hpp>

#include <functional>
#include <string>
#include <string_view>
#include <vector>

namespace taskwire::tools::worker {

/// The child's variables about its task, as NAME=value: TASK_ID (see file_name_of), TASK_ATTEMPT
/// and so on, and TASK_H_<HEADER> for headers with a scalar value (name in upper case, with _ for
/// all but letters and digits). Absent properties have no variable. Values with NUL and headers
/// over 32 KiB are only in the metadata, because exec could not pass them.
/// That name can stand for several headers, and then belongs to the first. So each header whose
/// name collides, or is not ASCII, also has TASK_H_0x<the name's bytes in hex>. `warn` is called
/// with a message about the first collision.
/// *Units*: TASK_TIMEOUT in seconds, with a fraction if it needs one; TASK_TIMESTAMP since 1970.
std::vector<std::string> task_environment(const task_info& task,
                                          const std::function<void(std::string_view)>& warn = {});

} // namespace taskwire::tools::worker
