#pragma once

#include <taskwire/table.hpp>

#include <compare>

namespace taskwire::detail::task_format {

/// A version of RabbitMQ; zeros are another product, or a broker that does not report its version.
/// They count as the oldest.
struct broker_version {
    unsigned major = 0;
    unsigned minor = 0;
    unsigned patch = 0;

    friend constexpr auto operator<=>(const broker_version&, const broker_version&) = default;
};

/// Reads `version` of the server's properties, `4.0.5` or `4.3.0-rc.1`.
broker_version version_of(table_view server_properties);

} // namespace taskwire::detail::task_format
