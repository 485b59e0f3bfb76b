#pragma once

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

/// Refuses a declaration that differs from the existing queue or exchange.
inline void require_equivalent(bool is_equal, std::string_view argument,
                               const std::string& entity) {
    if (!is_equal)
        throw refusal{reply_code::precondition_failed,
                      label("inequivalent arg", argument) + " for " + entity};
}

inline void require_unreserved(std::string_view kind, std::string_view name) {
    if (name.starts_with("amq."))
        throw refusal{reply_code::access_refused,
                      label(kind, name) + " contains reserved prefix 'amq.*'"};
}

} // namespace taskwire::detail::test_broker
