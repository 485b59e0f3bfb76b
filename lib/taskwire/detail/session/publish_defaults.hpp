#pragma once

#include <optional>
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
/// *Lifetimes*: the result is `given`, or else lives in `copy`: by default until the end of the
/// caller's expression.
inline const spec::basic::properties&
with_delivery_mode(const spec::basic::publish& method, const spec::basic::properties& given,
                   std::optional<spec::basic::properties>&& copy = std::nullopt) {
    if (given.delivery_mode ? *given.delivery_mode != delivery_mode::omitted
                            : is_direct_reply(method))
        return given;
    auto& mode = copy.emplace(given).delivery_mode;
    if (mode)
        mode.reset();
    else
        mode = delivery_mode::persistent;
    return *copy;
}

inline spec::basic::publish without_mandatory(spec::basic::publish method) {
    method.mandatory = false;
    return method;
}

} // namespace taskwire::detail
