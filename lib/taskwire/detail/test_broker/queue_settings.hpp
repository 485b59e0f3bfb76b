#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>

#include <taskwire/spec.gen.hpp>

namespace taskwire::detail::test_broker {

/// The flags and arguments of queue.declare.
///
/// *Errors*: throws `refusal` for what is invalid or not implemented.
struct queue_settings {
    explicit queue_settings(const spec::queue::declare& method);

    /// Refuses a second declaration that differs from this one.
    void require_same(const spec::queue::declare& method) const;

    bool is_quorum() const { return type == "quorum"; }
    bool rejects_publishes() const { return overflow == "reject-publish"; }
    bool is_single_active() const { return single_active_consumer.value_or(false); }

    bool is_durable;
    bool is_auto_delete;
    std::optional<std::string> type;
    std::optional<std::string> overflow;
    std::optional<std::string> dead_letter_exchange;
    std::optional<std::string> dead_letter_routing_key;
    std::optional<std::chrono::milliseconds> message_ttl;
    std::optional<std::chrono::milliseconds> expires;
    std::optional<std::size_t> max_length;
    std::optional<std::uint64_t> max_length_bytes;
    std::optional<std::uint8_t> max_priority;
    std::optional<std::int64_t> delivery_limit;
    std::optional<bool> single_active_consumer;

    // These concern storage, clusters and timeouts, so they are checked but have no effect.
    std::optional<std::uint64_t> consumer_timeout_ms;
    std::optional<std::chrono::milliseconds> disconnected_timeout;
    std::optional<std::string> dead_letter_strategy;
    std::optional<std::string> leader_locator;
    std::optional<std::string> mode;
    std::optional<int> version;
    std::optional<unsigned> group_size;
};

} // namespace taskwire::detail::test_broker
