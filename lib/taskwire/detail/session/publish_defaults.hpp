#pragma once

#include <optional>
#include <string_view>

#include <taskwire/message.hpp>
#include <taskwire/proto/message_head.hpp>
#include <taskwire/spec.gen.hpp>

namespace taskwire::detail {

/// True for the `reply_to` of a request whose caller uses direct reply-to.
inline bool is_direct_reply_address(std::string_view address) {
    return address.starts_with("amq.rabbitmq.reply-to.");
}

inline bool is_direct_reply(const spec::basic::publish& method) {
    return method.exchange.empty() && is_direct_reply_address(method.routing_key);
}

/// RabbitMQ closes the channel for an `expiration` that is not an integer.
/// Source: RabbitMQ, rabbit_basic.erl, parse_expiration/1.
inline bool has_invalid_expiration(const spec::basic::properties& properties) {
    if (!properties.expiration) [[likely]]
        return false;
    std::string_view digits = *properties.expiration;
    if (digits.starts_with('+') || digits.starts_with('-'))
        digits.remove_prefix(1);
    return digits.empty() || digits.find_first_not_of("0123456789") != std::string_view::npos;
}

/// A message is persistent unless its properties say otherwise. A direct reply is never stored, so
/// it gets no delivery mode. Apply this only once to a message: a second time would make a message
/// with `delivery_mode::omitted` persistent.
TASKWIRE_INLINE proto::message_head published_head(const spec::basic::publish& method,
                                                   const spec::basic::properties& properties) {
    proto::message_head head{method, properties};
    if (properties.delivery_mode == delivery_mode::omitted)
        head.override_delivery_mode(std::nullopt);
    else if (!properties.delivery_mode && !is_direct_reply(method))
        head.override_delivery_mode(delivery_mode::persistent);
    return head;
}

inline spec::basic::publish without_mandatory(spec::basic::publish method) {
    method.mandatory = false;
    return method;
}

} // namespace taskwire::detail
