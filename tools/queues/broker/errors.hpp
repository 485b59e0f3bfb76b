#pragma once

#include <taskwire/failure.hpp>
#include <taskwire/proto/subscription.hpp>
#include <taskwire/publish_outcome.hpp>

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

/// Classifies the broker's errors. No other file of the tools parses the error texts. advice.hpp
/// turns the errors into messages for users.
namespace taskwire::tools {

enum class refusal_kind {
    unknown,
    no_queue,
    no_exchange,
    no_vhost,
    node_down, // the queue's node is down, or the queue has no leader
    different_queue,
    exclusive_consumer,
    reserved_name,
    internal_exchange,
    no_permission,
    no_vhost_permission,
    queue_limit,
    channel_limit,
    consumer_limit, // too many consumers on one channel
    connection_limit,
    ack_timeout,
    size_limit,
};

/// The facts in an error's text. A member is empty if the text does not give it.
struct refusal_details {
    refusal_kind kind = refusal_kind::unknown;
    std::string words = {}; // the error's text without a prefix such as "NOT_FOUND - "
    /// The name of the queue or exchange. For no_permission, it is the whole resource, such as
    /// "queue 'q' in vhost '/'". For channel_limit, it is the node.
    std::string name = {};
    std::string owner = {};      // the vhost of a queue_limit, otherwise the user
    std::string permission = {}; // configure, write or read
    std::optional<std::uint64_t> limit = {};
};

refusal_details parse_refusal(const close_reason& reason);
refusal_kind kind_of(const error& fault);
error to_error(const close_reason& reason);

/// True only if the broker says that there is no such queue or exchange.
bool is_missing(const error& fault);
/// True if the queue is unavailable, but may still exist. RabbitMQ reports a node that is down as
/// "not found", too, so any "not found" with an unknown text counts as unavailable.
bool is_away(const error& fault);
/// True if the broker has closed a channel, and not its connection. Source: AMQP 0-9-1, 1.4.
bool is_channel_error(const error& fault);
/// What the error means for a consumer.
proto::interruption interruption_of(const error& fault);

/// True if the broker refused a channel because the user, the node or the connection has too many.
bool is_channel_limit(const error& fault);
bool is_queue_limit(const error& fault);
/// True if the broker refused the login or access to the vhost, so other credentials could succeed.
bool is_login_refused(const error& fault);
/// True if the error is about a queue other than `own_queue`. A basic.get on a queue without a
/// leader closes the connection, which also fails the requests about other queues.
bool names_another_queue(const error& fault, const std::string& own_queue);

/// Parses the message size from the broker's error about a message that is too large. Returns
/// nothing if `text` is a different error.
std::optional<std::uint64_t> refused_size(std::string_view text);
/// True if the message itself was refused, so that another try would end the same way.
bool is_message_refused(const publish_outcome& outcome);

/// `other` is a quorum queue, or a classic queue whose type the broker does not name.
enum class queue_kind { classic, stream, other, unknown };

/// Derives the kind from the broker's refusal of a consumer with x-stream-offset and x-priority;
/// see read_queue_kind.
queue_kind parse_queue_kind(std::string_view refusal);

/// The first property in which a declaration differs from the existing queue.
struct queue_difference {
    std::string name;                      // an argument's name, "durable" or "auto_delete"
    std::optional<std::string> value = {}; // the existing queue's value, if it has the argument
    bool is_cut = false;                   // the broker truncated its error before the value

    friend bool operator==(const queue_difference&, const queue_difference&) = default;
};

/// Parses the broker's "inequivalent arg" error. Returns nothing if `refusal` is a different error.
/// Source: RabbitMQ, rabbit_misc.erl, equivalence_fail/4.
std::optional<queue_difference> parse_difference(std::string_view refusal);

} // namespace taskwire::tools
