#pragma once

#include <string>

namespace taskwire::tools {

/// Refuses the name of a QUEUE that leaves no room for the names of its other queues. Producers and
/// workers ask here before they create it, so that each creates only what the other can use.
/// *Errors*: throws usage_error.
void check_work_queue_name(const std::string& queue);

} // namespace taskwire::tools
