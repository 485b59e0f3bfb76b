#include <broker/errors.hpp>

#include <taskwire/proto/refusal.hpp>

#include <charconv>

namespace taskwire::tools {

std::optional<std::uint64_t> number_after(std::string_view text, std::string_view before) {
    const std::size_t at = text.find(before);
    if (at == std::string_view::npos)
        return std::nullopt;
    text.remove_prefix(at + before.size());
    std::uint64_t value = 0;
    if (std::from_chars(text.data(), text.data() + text.size(), value).ec != std::errc{})
        return std::nullopt;
    return value;
}

proto::interruption interruption_of(const error& why) {
    close_reason reason = why.reason() != nullptr ? *why.reason() : close_reason{};
    reason.code = why.code();
    return proto::interruption_of(reason);
}

bool is_away(const error& refusal) {
    return interruption_of(refusal) == proto::interruption::away;
}

bool is_over_connection_limit(const error& fault) {
    return fault.code() == reply_code::not_allowed && fault.reason() != nullptr &&
           fault.reason()->text.find("connection limit") != std::string::npos;
}

bool is_channel_error(const error& why) {
    return why.code() == reply_code::access_refused || why.code() == reply_code::not_found ||
           why.code() == reply_code::resource_locked ||
           why.code() == reply_code::precondition_failed ||
           why.code() == reply_code::content_too_large || why.code() == reply_code::no_consumers;
}

std::optional<std::uint64_t> refused_size(std::string_view text) {
    return text.find("larger than") != std::string_view::npos ? number_after(text, "message size ")
                                                              : std::nullopt;
}

bool is_channel_limit(const error& fault) {
    const close_reason* reason = fault.reason();
    return reason != nullptr && reason->code == reply_code::not_allowed &&
           reason->text.find(channel_limit_text) != std::string::npos;
}

bool is_message_refused(const publish_outcome& outcome) {
    const std::error_code code = outcome.code();
    return outcome.what() == publish_outcome::kind::refused &&
           (code == errc::string_too_long || code == errc::name_refused ||
            code == errc::header_exceeds_frame_max || code == errc::number_not_finite ||
            refused_size(outcome.text()));
}

} // namespace taskwire::tools
