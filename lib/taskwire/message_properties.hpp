#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include <taskwire/message.hpp>
#include <taskwire/spec.gen.hpp>
#include <taskwire/table.hpp>

namespace taskwire {

/// The properties of a message as plain strings and a table that you can change. It copies whatever
/// it is given, even a view. Pass it wherever a call takes `spec::basic::properties`.
///
///     taskwire::message_properties properties;
///     properties.message_id = "order-" + std::to_string(number);
///     properties.headers.append("customer", 7);
class message_properties {
  public:
    /// No property is set.
    message_properties() = default;
    /// Copies all strings and headers.
    explicit message_properties(const spec::basic::properties& source);
    /// Copies the properties of a delivery exactly. To publish it again, use `for_forwarding`.
    explicit message_properties(const delivery& message)
        : message_properties(message.properties()) {}
    /// The properties of a delivery, ready to be published again. It omits what applied only to the
    /// original message: the headers `CC` and `BCC`, the queue's delivery counts, the stream
    /// offset, the publisher's sequence number, and `user_id`.
    [[nodiscard]] static message_properties for_forwarding(const delivery& message);

    /// Converts to the type that `publish` takes, by copying.
    operator spec::basic::properties() const;

    /// Compares all properties.
    friend bool operator==(const message_properties&, const message_properties&) = default;

    std::optional<std::string> content_type;          ///< a MIME type, such as "application/json"
    std::optional<std::string> content_encoding;      ///< such as "gzip"
    table headers;                                    ///< an empty table is not sent
    std::optional<delivery_mode_value> delivery_mode; ///< see `taskwire::delivery_mode`
    std::optional<std::uint8_t> priority;             ///< for a queue with priorities
    std::optional<std::string> correlation_id;        ///< matches a reply to its request
    std::optional<std::string> reply_to;              ///< the queue for the reply
    optional_expiration<std::string> expiration;      ///< the time to live
    std::optional<std::string> message_id; ///< identifies the message, and its duplicates
    optional_timestamp timestamp;          ///< when it was sent
    std::optional<std::string> type;       ///< the application's name for this kind of message
    std::optional<std::string> user_id;    ///< the broker checks it against the login
    std::optional<std::string> app_id;     ///< names the publishing application
};

} // namespace taskwire
