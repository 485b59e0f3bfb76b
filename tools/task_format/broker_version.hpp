#pragma once

#include <compare>

namespace taskwire::tools {

/// A version of RabbitMQ; zeros are another product, or a broker that does not report its version.
/// They count as the oldest.
struct broker_version {
    unsigned major = 0;
    unsigned minor = 0;
    unsigned patch = 0;

    friend constexpr auto operator<=>(const broker_version&, const broker_version&) = default;
};

} // namespace taskwire::tools
