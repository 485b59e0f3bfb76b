#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string_view>

namespace taskwire::proto {
class topology;
}

namespace taskwire::detail {

/// The limit of a quorum queue from RabbitMQ 4.0 on, unless an argument or a policy sets another.
inline constexpr std::int64_t default_delivery_limit = 20;

/// How long a consumer may keep a delivery unacknowledged: half of the broker's acknowledgement
/// timeout, which runs from the delivery. If that timeout is unknown, RabbitMQ's default of 30
/// minutes is assumed.
inline std::chrono::milliseconds
safe_holding_time(std::optional<std::chrono::milliseconds> consumer_timeout) {
    return consumer_timeout.value_or(std::chrono::minutes{30}) / 2;
}

/// What a client knows of a queue from its own declaration. The defaults mean "cannot know".
struct declared_queue {
    declared_queue() = default;
    declared_queue(const proto::topology& topology, std::string_view name);

    /// Is a message with this count likely to be discarded when it loses another attempt?
    bool is_last_attempt(std::uint64_t delivery_count) const;

    bool is_known = false;
    bool may_be_quorum = true; ///< also without x-queue-type: the vhost's default may be quorum
    bool is_quorum = false;
    bool may_be_stream = true;
    bool is_auto_delete = false;
    bool is_exclusive = false;
    bool has_single_active_consumer = false;
    bool has_dead_letter_exchange = false;
    std::optional<std::int64_t> delivery_limit; ///< a negative one removes the limit
    std::optional<std::chrono::milliseconds> consumer_timeout;
};

} // namespace taskwire::detail
