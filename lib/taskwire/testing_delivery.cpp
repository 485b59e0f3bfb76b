#include <taskwire/testing.hpp>

#include <taskwire/proto/encoded_method.hpp>

namespace taskwire::testing {

delivery make_delivery(body_view body, const spec::basic::properties& properties,
                       std::string_view routing_key) {
    return make_delivery({.delivery_tag = 1, .routing_key = routing_key}, properties, body);
}

delivery make_delivery(const spec::basic::deliver& method,
                       const spec::basic::properties& properties, body_view body) {
    if (const auto encoded = proto::encode_method(method); encoded.fault)
        throw std::system_error{encoded.fault, encoded.fault_text};
    return {{}, method, {.properties = properties, .property_list = {}, .body = body}};
}

} // namespace taskwire::testing
