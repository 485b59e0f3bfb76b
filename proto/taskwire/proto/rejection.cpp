#include <taskwire/proto/rejection.hpp>

#include <charconv>

#include <taskwire/proto/refusal.hpp>

namespace taskwire::proto {
namespace {

/// The text between `prefix`, at the start, and `suffix`. Names are not escaped, so the suffix must
/// occur only once.
std::optional<std::string_view> name_between(std::string_view text, std::string_view prefix,
                                             std::string_view suffix) {
    if (!text.starts_with(prefix))
        return std::nullopt;
    text.remove_prefix(prefix.size());
    const auto end = text.find(suffix);
    if (end == std::string_view::npos || end != text.rfind(suffix))
        return std::nullopt;
    return text.substr(0, end);
}

/// The limit in RabbitMQ's "message size 17 is larger than configured max size 16".
std::optional<std::size_t> size_max_in(std::string_view text) {
    if (text.find("message size") == std::string_view::npos)
        return std::nullopt;
    text.remove_prefix(text.find_last_of(' ') + 1);
    std::size_t result = 0;
    const auto* end = text.data() + text.size();
    const auto [rest, fault] = std::from_chars(text.data(), end, result);
    return fault == std::errc{} && rest == end ? std::optional{result} : std::nullopt;
}

} // namespace

bool is_rejection(const close_reason& why) {
    if (!why.by_peer || why.method != spec::basic::publish::id)
        return false;
    if (why.code == reply_code::access_refused)
        return !is_token_expired(why) && !why.text.contains("returned an error");
    return why.code == reply_code::not_found || why.code == reply_code::precondition_failed;
}

detail::loss_verdict detail::judge_loss(const close_reason& why, bool is_connection_lost) {
    using blamed = loss_verdict::blamed;
    const bool names_publish = why.by_peer && why.method == spec::basic::publish::id;
    if (names_publish && why.code == reply_code::not_implemented &&
        why.text.find("immediate") != std::string::npos)
        return {blamed::immediate, 0, true};
    if (names_publish && why.code == reply_code::precondition_failed)
        if (const auto size_max = size_max_in(why.text))
            return {blamed::too_large, *size_max, true};
    if (is_rejection(why))
        return {blamed::rejected, 0, true};
    if (names_publish || !is_connection_lost)
        return {blamed::unclear, 0, names_publish};
    return {};
}

/// Source: RabbitMQ 3.10 to 4.3, rabbit_channel.erl and rabbit_access_control.erl. Older versions
/// do not name the permission.
rejected_names::rejected_names(const close_reason& why) {
    constexpr std::string_view in_vhost = "' in vhost '";
    constexpr std::string_view in_exchange = "' in exchange '";
    std::string_view text = why.text;
    if (!is_rejection(why) || text.ends_with("..."))
        return;
    for (const std::string_view word :
         {"NOT_FOUND - ", "ACCESS_REFUSED - ", "PRECONDITION_FAILED - ", "write "})
        if (text.starts_with(word))
            text.remove_prefix(word.size());

    for (const std::string_view prefix :
         {"no exchange '", "access to exchange '", "cannot publish to internal exchange '"})
        if (const auto name = name_between(text, prefix, in_vhost))
            exchange_ = name;
    if (why.code == reply_code::access_refused && exchange_ == "amq.default")
        exchange_ = "";
    if (const auto topic = name_between(text, "access to topic '", in_vhost)) {
        routing_key_ = name_between(*topic, "", in_exchange);
        if (routing_key_)
            exchange_ = topic->substr(routing_key_->size() + in_exchange.size());
    }
    user_id_ = name_between(text, "user_id property set to '", "' but authenticated user was '");
    expiration_ = name_between(text, "invalid expiration '", "': ");
}

bool rejected_names::match(const message_head& message) const {
    if (user_id_)
        return message.properties().user_id == *user_id_;
    if (expiration_)
        return message.properties().expiration == *expiration_;
    if (!exchange_)
        return false;
    const auto method = message.method();
    return method.exchange == *exchange_ && (!routing_key_ || method.routing_key == *routing_key_);
}

} // namespace taskwire::proto
