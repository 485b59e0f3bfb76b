#pragma once

#include <taskwire/message.hpp>
#include <taskwire/wire.hpp>

#include <string>
#include <string_view>

namespace taskwire::tools {

/// A message as the broker delivers it.
inline delivery delivered_with(const spec::basic::properties& properties, bool redelivered = false,
                               std::string_view body = "task") {
    std::string list(2 + wire::measure(properties).size, '\0'); // flags first
    wire::encode_properties(list.data(), properties);
    proto::content content;
    content.properties = properties;
    content.property_list = list;
    content.body = body;
    return {{}, spec::basic::deliver{.redelivered = redelivered, .routing_key = "q"}, content};
}

/// Likewise, with the id "m-1".
inline delivery delivered(const table& headers, bool redelivered = false,
                          std::string_view body = "task") {
    spec::basic::properties properties;
    properties.message_id = "m-1";
    properties.headers = headers.view();
    return delivered_with(properties, redelivered, body);
}

} // namespace taskwire::tools
