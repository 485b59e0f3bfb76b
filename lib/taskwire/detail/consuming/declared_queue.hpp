#pragma once

#include <chrono>
#include <optional>
#include <string_view>

namespace taskwire::proto {
class topology;
}

namespace taskwire::detail {

/// What a client knows of a queue from its own declaration. The defaults mean "cannot know".
struct declared_queue {
    declared_queue() = default;
    declared_queue(const proto::topology& topology, std::string_view name);

    bool is_known = false;
    bool may_be_quorum = true; ///< also without a type, since the virtual host has a default
    bool may_be_stream = true;
    bool has_single_active_consumer = false;
    bool handles_delivery_limit = false; ///< it sets a limit or a dead-letter exchange
    bool has_no_delivery_limit = false;
    std::optional<std::chrono::milliseconds> consumer_timeout;
};

} // namespace taskwire::detail
