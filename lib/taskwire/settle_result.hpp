#pragma once

#include <system_error>

#include <taskwire/enum_name.hpp>
#include <taskwire/error.hpp>

namespace taskwire {

/// The result of an acknowledgement.
enum class settle_result {
    sent,    ///< queued for the broker
    unknown, ///< there was nothing left to settle, or there never was a delivery with that tag
    /// Its channel has closed, or the broker has cancelled its consumer: the message is delivered
    /// again.
    stale,
};
/// The enumerator's name, for `to_string` and `operator<<`.
std::string_view name_of(detail::name_tag, settle_result value);

namespace detail {

inline settle_result to_settle_result(std::error_code fault) {
    if (!fault)
        return settle_result::sent;
    return fault == errc::unknown_delivery_tag ? settle_result::unknown : settle_result::stale;
}

} // namespace detail
} // namespace taskwire
