#pragma once

#include <string>
#include <string_view>
#include <utility>
#include <vector>

/// A W3C trace context travels from the producer's environment, through the task's headers, to the
/// environment of the worker's command.
namespace taskwire::tools {

/// Adds the headers for these values of $TRACEPARENT and $TRACESTATE, unless `headers` has a
/// context already. An invalid context is ignored, as the standard asks.
void add_trace_context(std::vector<std::pair<std::string, std::string>>& headers,
                       std::string_view parent, std::string_view state);

} // namespace taskwire::tools
