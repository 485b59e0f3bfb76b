#pragma once

#include <chrono>
#include <concepts>
#include <optional>
#include <stdexcept>
#include <string>
#include <string_view>

#include <taskwire/error.hpp>

namespace taskwire::detail::test_broker {

/// An AMQP exception. It closes the channel, or the connection if its code is a hard error.
struct refusal : std::runtime_error {
    refusal(reply_code reply, const std::string& text)
        : std::runtime_error(std::string{spec::to_string(reply)} + " - " + text), code(reply) {}

    reply_code code;
};

/// The refusal of something that RabbitMQ may have, but the test broker lacks. It closes only the
/// channel, so the client does not reconnect and try again.
struct missing_feature : refusal {
    explicit missing_feature(const std::string& feature)
        : refusal(reply_code::not_implemented,
                  "taskwire::testing::broker does not implement " + feature) {}
};

/// "queue 'jobs'"
inline std::string label(std::string_view kind, std::string_view name) {
    return std::string{kind}.append(" '").append(name).append("'");
}

/// A flag or an argument of a declaration, for an error text.
template <class Value>
std::string quoted_value(const Value& value) {
    if constexpr (std::same_as<Value, bool>)
        return value ? "'true'" : "'false'";
    else if constexpr (std::integral<Value>)
        return quoted_value(std::to_string(value));
    else if constexpr (std::same_as<Value, std::chrono::milliseconds>)
        return quoted_value(value.count());
    else
        return std::string{"'"}.append(value).append("'");
}

template <class Value>
std::string quoted_value(const std::optional<Value>& value) {
    return value ? quoted_value(*value) : "none";
}

/// Refuses a declaration that differs from the existing queue or exchange.
void require_equivalent(const auto& current, const auto& received, std::string_view argument,
                        const std::string& entity) {
    if (current != received)
        throw refusal{reply_code::precondition_failed,
                      label("inequivalent arg", argument) + " for " + entity + ": received " +
                          quoted_value(received) + " but current is " + quoted_value(current)};
}

inline void require_unreserved(std::string_view kind, std::string_view name) {
    if (name.starts_with("amq."))
        throw refusal{reply_code::access_refused,
                      label(kind, name) + " contains reserved prefix 'amq.*'"};
}

} // namespace taskwire::detail::test_broker
