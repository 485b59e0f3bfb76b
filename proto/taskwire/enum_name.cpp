// The names of the enumerations of taskwire::proto, for `to_string` and `operator<<`.
#include <taskwire/enum_name.hpp>

#include <taskwire/error.hpp>
#include <taskwire/frame.hpp>
#include <taskwire/proto/channel.hpp>
#include <taskwire/proto/legality.hpp>
#include <taskwire/proto/publish_window.hpp>
#include <taskwire/proto/recovery.hpp>
#include <taskwire/proto/subscription.hpp>
#include <taskwire/table.hpp>

namespace taskwire {

std::string_view name_of(detail::name_tag /*tag*/, errc value) {
    return detail::name_at(value, {"none",
                                   "bad_frame_end",
                                   "unknown_frame_type",
                                   "frame_too_large",
                                   "malformed_table",
                                   "table_too_deep",
                                   "unknown_field_kind",
                                   "malformed_method",
                                   "unknown_method",
                                   "unexpected_method",
                                   "unexpected_frame",
                                   "malformed_header",
                                   "body_overrun",
                                   "message_too_large",
                                   "unknown_channel",
                                   "version_mismatch",
                                   "bad_tune",
                                   "string_too_long",
                                   "name_refused",
                                   "header_exceeds_frame_max",
                                   "number_not_finite",
                                   "channels_exhausted",
                                   "unknown_delivery_tag",
                                   "stale_delivery",
                                   "transaction_and_confirm",
                                   "window_full",
                                   "message_not_kept",
                                   "flow_stopped",
                                   "nacked",
                                   "no_common_mechanism",
                                   "credentials_contain_nul",
                                   "bad_uri",
                                   "tls_options_refused",
                                   "certificate_expired",
                                   "certificate_not_yet_valid",
                                   "certificate_untrusted",
                                   "certificate_wrong_name",
                                   "certificate_revoked",
                                   "certificate_refused",
                                   "client_certificate_refused",
                                   "tls_not_spoken",
                                   "tls_required",
                                   "tls_failed",
                                   "login_refused",
                                   "handshake_timed_out",
                                   "request_timed_out",
                                   "heartbeat_missed",
                                   "close_timed_out",
                                   "connection_lost",
                                   "connection_closed",
                                   "channel_closed",
                                   "consumer_cancelled",
                                   "cancelled",
                                   "call_timed_out",
                                   "call_failed",
                                   "drain_timed_out",
                                   "dial_failed",
                                   "handler_failed",
                                   "confirms_missed",
                                   "messages_unconfirmed",
                                   "invalid_expiration"});
}

std::string_view spec::name_of(detail::name_tag /*tag*/, reply_code value) {
    const auto name = to_string(value);
    return name.empty() ? "invalid" : name;
}

std::string_view name_of(detail::name_tag /*tag*/, frame_type value) {
    switch (value) {
    case frame_type::method:
        return "method";
    case frame_type::header:
        return "header";
    case frame_type::body:
        return "body";
    case frame_type::heartbeat:
        return "heartbeat";
    }
    return "invalid";
}

std::string_view name_of(detail::name_tag /*tag*/, field_kind value) {
    switch (value) {
    case field_kind::boolean:
        return "boolean";
    case field_kind::int8:
        return "int8";
    case field_kind::uint8:
        return "uint8";
    case field_kind::int16:
        return "int16";
    case field_kind::uint16:
        return "uint16";
    case field_kind::int32:
        return "int32";
    case field_kind::uint32:
        return "uint32";
    case field_kind::int64:
        return "int64";
    case field_kind::int64_alternative:
        return "int64_alternative";
    case field_kind::float32:
        return "float32";
    case field_kind::float64:
        return "float64";
    case field_kind::decimal:
        return "decimal";
    case field_kind::long_string:
        return "long_string";
    case field_kind::byte_array:
        return "byte_array";
    case field_kind::array:
        return "array";
    case field_kind::table:
        return "table";
    case field_kind::timestamp:
        return "timestamp";
    case field_kind::none:
        return "none";
    }
    return "invalid";
}

std::string_view name_of(detail::name_tag /*tag*/, on_loss value) {
    return detail::name_at(value, {"report", "publish_again", "automatic"});
}

} // namespace taskwire

namespace taskwire::proto {

using taskwire::detail::name_at;
using taskwire::detail::name_tag;

std::string_view name_of(name_tag /*tag*/, outcome value) {
    return to_string(value);
}

std::string_view name_of(name_tag /*tag*/, channel_mode value) {
    return name_at(value, {"plain", "confirm", "transaction"});
}

std::string_view name_of(name_tag /*tag*/, close_barrier value) {
    return name_at(value, {"cancel", "standby", "none"});
}

std::string_view name_of(name_tag /*tag*/, connection_state value) {
    return name_at(value, {"start", "tune", "open_ok", "open", "closing", "closed"});
}

std::string_view name_of(name_tag /*tag*/, channel_state value) {
    return name_at(value, {"free", "opening", "reopening", "open", "closing", "dying", "closed"});
}

std::string_view name_of(name_tag /*tag*/, legality value) {
    return name_at(value, {"legal", "discard", "command_invalid", "channel_error"});
}

std::string_view name_of(name_tag /*tag*/, recovery_state value) {
    return name_at(value, {"idle", "connecting", "waiting", "replaying", "established",
                           "incomplete", "completing", "ended"});
}

std::string_view name_of(name_tag /*tag*/, close_scope value) {
    return name_at(value, {"none", "channel", "connection"});
}

std::string_view name_of(name_tag /*tag*/, interruption value) {
    return name_at(value, {"cancelled", "late", "away", "gone"});
}

std::string_view name_of(name_tag /*tag*/, subscription::aim value) {
    return name_at(value, {"consume", "rest", "end"});
}

std::string_view name_of(name_tag /*tag*/, subscription::state value) {
    return name_at(value, {"idle", "starting", "consuming", "cancelling", "waiting"});
}

std::string_view name_of(name_tag /*tag*/, subscription::step value) {
    return name_at(value, {"none", "consume", "cancel"});
}

} // namespace taskwire::proto
