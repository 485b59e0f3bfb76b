#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <taskwire/message_properties.hpp>

namespace taskwire::detail::test_broker {

using std::chrono::milliseconds;

/// A time on the broker's clock, which only the test advances.
using broker_time = std::chrono::sys_time<milliseconds>;

/// RabbitMQ's limit.
inline constexpr milliseconds time_to_live_max = std::chrono::days{3'650};

inline constexpr std::size_t property_flags_size = 2;

/// A published message, with the history of its dead-lettering.
class message {
  public:
    explicit message(const spec::basic::publish& method)
        : exchange(method.exchange), routing_key(method.routing_key) {}

    void set_properties(const spec::basic::properties& published);
    /// Refuses properties that are invalid or not implemented.
    void validate() const;
    /// The value of the property `expiration`.
    std::optional<milliseconds> time_to_live() const;
    /// Updates x-death and its related headers, and removes the expiration.
    void record_death(const std::string& queue, std::string_view reason, broker_time now);
    /// True if the message was dead-lettered from that queue, and no consumer has rejected it
    /// since.
    bool would_cycle(std::string_view queue) const;

    std::string exchange;
    std::string routing_key;
    message_properties properties;
    std::string body;
    std::size_t properties_size = 0; ///< in bytes on the wire, as they were published
    /// Deliveries that ended with basic.reject or with their channel, in all queues so far.
    std::int64_t failure_count = 0;

  private:
    struct death {
        std::string queue;
        std::string reason;
        table details; ///< of the first such death
        std::int64_t count = 0;
    };

    std::vector<death> deaths_; ///< the latest first
};

inline void set_header(message_properties& properties, std::string_view name,
                       const table_value& value) {
    properties.headers.erase(name).append(name, value);
}

} // namespace taskwire::detail::test_broker
