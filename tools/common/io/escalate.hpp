#pragma once

#include <exception>

namespace taskwire::tools {

/// For co_spawn, instead of asio::detached: an exception of a coroutine ends the run of the event
/// loop. If it were lost, others would wait for the coroutine for ever.
inline constexpr auto escalate = [](const std::exception_ptr& fault) {
    if (fault)
        std::rethrow_exception(fault);
};

} // namespace taskwire::tools
