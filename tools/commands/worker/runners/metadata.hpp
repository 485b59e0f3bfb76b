#pragma once

#include <commands/worker/task.hpp>
#include <common/process/body_file.hpp>

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

namespace taskwire::tools::worker {

/// The JSON object on the child's descriptor 3, with a newline at its end:
/// {"id":…,"attempt":1,"max_attempts":5|null,"last_attempt":false,"redelivered":false,"queue":…,
///  "exchange":…,"routing_key":…,"body_size":…,"slot":1,"timeout_ms":…|null,
///  "properties":{…those present, by their names in the specification},"headers":{…}}
/// *Errors*: none; bytes that are not UTF-8 become U+FFFD.
std::string metadata_json(const task_info& task);

/// Half of the kernel's limit for one variable.
constexpr std::size_t metadata_variable_size_max = std::size_t{64} * 1024;

/// Adds the variables for a command whose wrapper closes descriptor 3. `lines` are the results of
/// metadata_json() for its tasks.
/// - TASK_METADATA holds them, without the last newline, if they fit. It needs no system call, and
///   survives a change of user.
/// - TASK_METADATA_FILE is the path of `file`, which holds them, if they do not fit. A batch always
///   has it, so that its command needs no second way for large batches.
/// *Errors*: returns why the file could not be written; then its variable is missing.
system_failure add_metadata_variables(std::string_view lines, bool is_batch,
                                      const std::string& file_prefix, body_file& file,
                                      std::vector<std::string>& variables);

} // namespace taskwire::tools::worker
