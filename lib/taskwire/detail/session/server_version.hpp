#pragma once

#include <array>

#include <taskwire/table.hpp>

namespace taskwire::detail {

/// RabbitMQ's major, minor and patch version; zeros for another product.
std::array<unsigned, 3> server_version(table_view server_properties);

} // namespace taskwire::detail
