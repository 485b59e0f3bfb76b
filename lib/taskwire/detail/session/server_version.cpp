#include <taskwire/detail/session/server_version.hpp>

#include <charconv>
#include <string_view>
#include <system_error>

namespace taskwire::detail {

namespace {

std::string_view text_of(table_view properties, std::string_view name) {
    const auto field = properties.find(name);
    return field ? field->as_string().value_or("") : "";
}

/// An operator can change RabbitMQ's product name (rabbit_reader.erl, server_properties), so any
/// broker on the Erlang platform counts as RabbitMQ.
bool is_other_product(table_view properties) {
    const std::string_view product = text_of(properties, "product");
    return !product.empty() && product.find("RabbitMQ") == std::string_view::npos &&
           !text_of(properties, "platform").starts_with("Erlang");
}

} // namespace

std::array<unsigned, 3> server_version(table_view server_properties) {
    if (is_other_product(server_properties))
        return {};
    const std::string_view text = text_of(server_properties, "version");
    const char* cursor = text.data();
    const char* const end = cursor + text.size();
    std::array<unsigned, 3> result{};
    for (unsigned& part : result) {
        const auto [after, fault] = std::from_chars(cursor, end, part);
        if (fault != std::errc{} || after == end || *after != '.')
            break;
        cursor = after + 1;
    }
    return result;
}

} // namespace taskwire::detail
