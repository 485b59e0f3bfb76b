#pragma once

#include <system_error>

#include <taskwire/constants.gen.hpp>
#include <taskwire/enum_name.hpp>

namespace taskwire {

using spec::reply_code;

/// Errors found on our side of the wire. A refusal by the broker is a `reply_code` instead.
enum class errc {
    // The peer's bytes break the protocol.
    bad_frame_end = 1,
    unknown_frame_type,
    frame_too_large,
    malformed_table,
    table_too_deep,
    unknown_field_kind,
    malformed_method,
    unknown_method,
    unexpected_method,
    unexpected_frame,
    malformed_header,
    body_overrun,
    message_too_large,
    unknown_channel,
    version_mismatch,
    bad_tune,

    // What the caller asked for cannot be sent.
    string_too_long,
    name_refused,
    header_exceeds_frame_max,
    number_not_finite,
    channels_exhausted,
    unknown_delivery_tag,
    stale_delivery,
    transaction_and_confirm,
    window_full,
    message_not_kept,
    flow_stopped,
    nacked,
    no_common_mechanism,
    credentials_contain_nul,
    bad_uri,
    tls_options_refused,

    // TLS could not protect the connection.
    certificate_expired,
    certificate_not_yet_valid,
    certificate_untrusted,
    certificate_wrong_name,
    certificate_revoked,
    certificate_refused,
    client_certificate_refused,
    tls_not_spoken,
    tls_required,
    tls_failed,

    // The connection, a channel or an operation ended.
    login_refused,
    handshake_timed_out,
    request_timed_out,
    heartbeat_missed,
    close_timed_out,
    connection_lost,
    connection_closed,
    channel_closed,
    consumer_cancelled,
    cancelled,
    call_timed_out,
    call_failed,
    drain_timed_out,
    dial_failed,
    handler_failed,
    confirms_missed,
    messages_unconfirmed,

    // Codes keep their numbers, so later ones follow here.
    invalid_expiration,
};
/// The enumerator's name, for `to_string` and `operator<<`.
std::string_view name_of(detail::name_tag, errc value);

/// Category of `errc`; messages are one clause without a full stop.
const std::error_category& taskwire_category() noexcept;

/// Category of the broker's reply codes; a message reads "NOT_FOUND (404)".
const std::error_category& reply_category() noexcept;

std::error_code make_error_code(errc code) noexcept;

namespace spec {
std::error_code make_error_code(reply_code code) noexcept;
/// The enumerator's name, for `to_string` and `operator<<`.
std::string_view name_of(detail::name_tag, reply_code value);
} // namespace spec

} // namespace taskwire

template <>
struct std::is_error_code_enum<taskwire::errc> : std::true_type {};

template <>
struct std::is_error_code_enum<taskwire::spec::reply_code> : std::true_type {};
