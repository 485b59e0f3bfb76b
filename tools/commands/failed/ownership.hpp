#pragma once

#include <commands/failed/options.hpp>

#include <taskwire/message.hpp>

#include <string>

namespace taskwire::tools::failed {

/// If the command leaves this message of a shared failed queue alone, returns the queue that it
/// comes from; otherwise "". A task that has failed in the worker of another queue is always
/// skipped. `retry all` and `rm all` also skip the dead letters of other queues, unless QUEUE is
/// the failed queue itself.
std::string skipped_source_of(const delivery& message, const failed_options& options);

} // namespace taskwire::tools::failed
