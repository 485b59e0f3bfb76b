#pragma once

#include <cstdint>

namespace taskwire::detail {

/// What a consumer can ask its client to restore on the present connection.
enum class consumer_need : std::uint8_t {
    channel,
    queue, ///< with its bindings, and then a channel
    /// The consumer has subscribed again, but another program may have re-created its queue without
    /// the bindings.
    bindings,
};

} // namespace taskwire::detail
