#pragma once

#include <compare>

#include <taskwire/detail/broker/broker_facts.hpp>

/// Only this folder and tests use versions. Other code asks `broker_facts`.
namespace taskwire::detail {

/// A version of RabbitMQ. The default is the unknown version.
struct broker_version {
    unsigned major = 0;
    unsigned minor = 0;
    unsigned patch = 0;

    bool is_known() const { return major != 0; }
    friend constexpr auto operator<=>(const broker_version&, const broker_version&) = default;
};

/// Reads a version such as `4.0.5` or `4.3.0-rc.1`. That of another product is unknown.
broker_version version_of(table_view server_properties);
broker_facts facts_for(broker_version version);

} // namespace taskwire::detail
