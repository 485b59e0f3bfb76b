#pragma once

#include <taskwire/failure.hpp>
#include <taskwire/proto/subscription.hpp>
#include <taskwire/publish_outcome.hpp>

#include <cstdint>
#include <optional>
#include <string_view>

/// Classifies the broker's errors for code that reacts to them. advice.hpp words them for users.
namespace taskwire::tools {

inline constexpr std::string_view channel_limit_text = "number of channels opened";

/// The number that follows `before` in the text of an error.
std::optional<std::uint64_t> number_after(std::string_view text, std::string_view before);

/// Does nobody answer for this queue, though it is there? Its node is down, and brings it back with
/// its tasks. RabbitMQ calls that "not found", too, or does not answer in time (since 4.0).
bool is_away(const error& refusal);
/// True if the broker has closed a channel, and not its connection. Source: AMQP 0-9-1, 1.4.
bool is_channel_error(const error& why);
/// What the error means for a consumer.
proto::interruption interruption_of(const error& why);

/// The size of a message that the broker refused as too large; nothing if `text` tells of none.
std::optional<std::uint64_t> refused_size(std::string_view text);

/// True if the broker refused a channel because the user, the node or the connection has too many.
bool is_channel_limit(const error& fault);
bool is_over_connection_limit(const error& fault);

/// True if the message itself was refused, so that another try would end the same way.
bool is_message_refused(const publish_outcome& outcome);

} // namespace taskwire::tools
