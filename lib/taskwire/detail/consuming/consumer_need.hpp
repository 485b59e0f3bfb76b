#pragma once

#include <cstdint>

namespace taskwire::detail {

/// What a consumer can ask its client to restore on the present connection.
enum class consumer_need : std::uint8_t {
    channel,
    queue,    ///< with its bindings, and then a channel
    bindings, ///< it consumes again, but perhaps from a queue that another program has re-created
};

} // namespace taskwire::detail
