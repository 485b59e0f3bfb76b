#pragma once

#include <string>
#include <string_view>

#include <taskwire/message.hpp>

namespace taskwire::test {

inline delivery delivery_with(const spec::basic::properties& properties, std::string_view body) {
    std::string list(2 + wire::measure(properties).size, '\0');
    wire::encode_properties(list.data(), properties);
    return {{3, 9}, spec::basic::deliver{"tag", 5, true, "in", "key"}, {properties, list, body}};
}

} // namespace taskwire::test
