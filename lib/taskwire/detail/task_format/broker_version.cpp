#include <taskwire/detail/task_format/broker_version.hpp>

#include <taskwire/detail/session/server_version.hpp>

namespace taskwire::detail::task_format {

broker_version version_of(table_view server_properties) {
    const auto [major, minor, patch] = server_version(server_properties);
    return {major, minor, patch};
}

} // namespace taskwire::detail::task_format
