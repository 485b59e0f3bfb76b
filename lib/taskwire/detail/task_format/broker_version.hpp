#pragma once

#include <taskwire/table.hpp>

#include <compare>

namespace taskwire::detail::task_format {

/// A version of RabbitMQ. Another product, or a broker that does not report its version, has 0.0.0
/// and so counts as the oldest version.
struct broker_version {
    unsigned major = 0;
    unsigned minor = 0;
    unsigned patch = 0;

    friend constexpr auto operator<=>(const broker_version&, const broker_version&) = default;
};

/// Reads `version` of the server's properties, `4.0.5` or `4.3.0-rc.1`.
broker_version version_of(table_view server_properties);

} // namespace taskwire::detail::task_format
