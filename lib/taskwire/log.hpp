#pragma once

#include <functional>
#include <string_view>

#include <taskwire/enum_name.hpp>

namespace taskwire {

/// How much a line of the log matters.
enum class log_level {
    debug,   ///< an attempt to connect; a reply that came too late
    info,    ///< a connection was opened, restored, unblocked or closed in good order
    warning, ///< a channel, a consumer or a handler has failed; the broker blocks publishers
    error,   ///< a connection has failed, or something could not be restored
};
/// The enumerator's name, for `to_string` and `operator<<`.
std::string_view name_of(detail::name_tag, log_level value);

std::string_view to_string(log_level level);

/// Takes a line of the log. `who` is the connection's name if it has one, its "host:port", and the
/// channel or queue if it is about one. Both texts are printable, and live for the call only.
using log_callback =
    std::function<void(log_level level, std::string_view what, std::string_view who)>;

} // namespace taskwire
