#pragma once

#include <string_view>

#include <taskwire/message.hpp>
#include <taskwire/spec.gen.hpp>

namespace taskwire::detail {

/// True for the `reply_to` of a request whose caller uses direct reply-to.
inline bool is_direct_reply_address(std::string_view address) {
    return address.starts_with("amq.rabbitmq.reply-to.");
}

inline bool is_direct_reply(const spec::basic::publish& method) {
    return method.exchange.empty() && is_direct_reply_address(method.routing_key);
}

/// The properties with which a message is published: it is persistent unless they say otherwise.
/// A direct reply is never stored, so it gets no mode. Call this once for a message.
inline spec::basic::properties with_delivery_mode(const spec::basic::publish& method,
                                                  spec::basic::properties properties) {
    if (properties.delivery_mode == delivery_mode::omitted)
        properties.delivery_mode.reset();
    else if (!properties.delivery_mode && !is_direct_reply(method))
        properties.delivery_mode = delivery_mode::persistent;
    return properties;
}

inline spec::basic::publish without_mandatory(spec::basic::publish method) {
    method.mandatory = false;
    return method;
}

} // namespace taskwire::detail
