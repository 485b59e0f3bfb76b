#include <queues/broker/errors.hpp>

#include <taskwire/proto/refusal.hpp>
#include <taskwire/spec.gen.hpp>

#include <algorithm>
#include <array>
#include <charconv>
#include <memory>

namespace taskwire::tools {

namespace {

/// A broker error is of `kind` if it has `code`, and its text starts with `start` and contains
/// `part`.
struct known_text {
    reply_code code;
    std::string_view start;
    std::string_view part;
    refusal_kind kind;
};

/// Sources: RabbitMQ 3.10 to 4.3, rabbit_reader.erl, rabbit_channel.erl, rabbit_amqqueue.erl and
/// rabbit_access_control.erl. The texts with a capital letter are LavinMQ's.
constexpr auto known_texts = std::to_array<known_text>({
    {reply_code::not_found, "no queue", "", refusal_kind::no_queue},
    {reply_code::not_found, "No queue", "", refusal_kind::no_queue},
    {reply_code::not_found, "Queue '", "' doesn't exist", refusal_kind::no_queue},
    {reply_code::not_found, "Queue '", "' not found", refusal_kind::no_queue},
    {reply_code::not_found, "Queue '", "' not declared", refusal_kind::no_queue},
    {reply_code::not_found, "no exchange", "", refusal_kind::no_exchange},
    {reply_code::not_found, "No exchange", "", refusal_kind::no_exchange},
    {reply_code::not_found, "Exchange '", "", refusal_kind::no_exchange},
    {reply_code::precondition_failed, "", "inequivalent arg", refusal_kind::different_queue},
    {reply_code::precondition_failed, "", "queue limit in ", refusal_kind::queue_limit},
    {reply_code::precondition_failed, "", "delivery acknowledgement", refusal_kind::ack_timeout},
    {reply_code::precondition_failed, "message size ", "larger than", refusal_kind::size_limit},
    {reply_code::access_refused, "", " refused for user", refusal_kind::no_permission},
    {reply_code::access_refused, "", "exclusive use", refusal_kind::exclusive_consumer},
    {reply_code::access_refused, "", "reserved prefix", refusal_kind::reserved_name},
    {reply_code::access_refused, "", "internal exchange", refusal_kind::internal_exchange},
    {reply_code::not_allowed, "", "number of channels opened", refusal_kind::channel_limit},
    {reply_code::not_allowed, "", "consumers per channel", refusal_kind::consumer_limit},
    {reply_code::not_allowed, "", "connection limit", refusal_kind::connection_limit},
    {reply_code::not_allowed, "", "access to vhost", refusal_kind::no_vhost_permission},
    {reply_code::not_allowed, "", "not found", refusal_kind::no_vhost},
});

/// Strips the name of the reply code: "NOT_FOUND - no queue 'q'" -> "no queue 'q'".
std::string_view without_code_name(std::string_view text) {
    const std::size_t dash = text.find(" - ");
    const bool is_name = dash != std::string_view::npos &&
                         std::all_of(text.begin(), text.begin() + dash,
                                     [](char c) { return (c >= 'A' && c <= 'Z') || c == '_'; });
    return is_name ? text.substr(dash + 3) : text;
}

/// Returns the name between `before` and `after`. The name may contain quotes, as in "no queue
/// 'it's mine' in vhost '/'". If `after` is missing, the name ends at the last quote.
std::string name_between(std::string_view text, std::string_view before,
                         std::string_view after = "' in vhost") {
    const std::size_t offset = text.find(before);
    if (offset == std::string_view::npos)
        return {};
    text.remove_prefix(offset + before.size());
    return std::string{text.substr(0, std::min(text.find(after), text.rfind('\'')))};
}

std::optional<std::uint64_t> number_after(std::string_view text, std::string_view before) {
    const std::size_t offset = text.find(before);
    if (offset == std::string_view::npos)
        return std::nullopt;
    text.remove_prefix(offset + before.size());
    std::uint64_t value = 0;
    if (std::from_chars(text.data(), text.data() + text.size(), value).ec != std::errc{})
        return std::nullopt;
    return value;
}

/// Returns the permission that the user lacks. RabbitMQ 4 names it: "write access to ...". For
/// older versions, it is inferred from the method and from what the tools do with exchanges and
/// queues.
std::string_view refused_right(std::string_view words, method_id method) {
    for (const std::string_view right : {"configure", "write", "read"})
        if (words.starts_with(right))
            return right;
    if (method == spec::queue::bind::id) // rabbit_channel.erl, binding_action
        return words.contains("access to queue '") ? "write" : "read";
    if (method == spec::exchange::declare::id || method == spec::exchange::delete_::id)
        return "configure";
    if (words.contains("exchange '"))
        return "write";
    return method == spec::queue::declare::id ? "configure" : "read";
}

/// A "not found" without a text was made by the tools themselves, and means a missing queue.
refusal_kind classify(const close_reason& reason) {
    if (reason.code == reply_code::not_found && reason.text.empty() && !reason.by_peer)
        return refusal_kind::no_queue;
    const std::string_view words = without_code_name(reason.text);
    for (const known_text& each : known_texts)
        if (reason.code == each.code && words.starts_with(each.start) && words.contains(each.part))
            return each.kind;
    return proto::is_away_answer(reason) ? refusal_kind::node_down : refusal_kind::unknown;
}

close_reason reason_for(const error& fault) {
    return fault.reason() != nullptr && fault.reason()->code
               ? *fault.reason()
               : close_reason{fault.code(), {}, false, {}};
}

} // namespace

refusal_details parse_refusal(const close_reason& reason) {
    const std::string_view words = without_code_name(reason.text);
    refusal_details result{classify(reason), std::string(words), name_between(words, "queue '")};
    switch (result.kind) {
    case refusal_kind::no_exchange:
        result.name = name_between(words, "'");
        break;
    case refusal_kind::no_permission: // "access to queue 'q' in vhost '/' refused for user 'app'"
        result.name = name_between(words, "access to ", " refused for user");
        result.owner = name_between(words, " refused for user '", "'");
        result.permission = refused_right(words, reason.method);
        break;
    case refusal_kind::queue_limit: { // "queue limit in vhost 'v' (100)", or "in cluster (100)"
        const std::string_view end = words.substr(words.rfind("queue limit in "));
        result.name = name_between(words, "queue '", "': queue limit");
        result.owner = name_between(end, "vhost '", "' (");
        result.limit = number_after(end, " (");
        break;
    }
    case refusal_kind::channel_limit: // from RabbitMQ 4.3.2 on, the number has no parentheses
        result.name = name_between(words, "on node '", "' has reached");
        result.owner = name_between(words, "for user '", "' has reached");
        result.limit =
            number_after(words, words.contains("limit of (") ? "limit of (" : "limit of ");
        break;
    case refusal_kind::ack_timeout:
        result.limit = number_after(words, "Timeout value used: ");
        break;
    case refusal_kind::size_limit:
        result.limit = number_after(words, "max size ");
        break;
    default:
        break;
    }
    return result;
}

refusal_kind kind_of(const error& fault) {
    return classify(reason_for(fault));
}

error to_error(const close_reason& reason) {
    return error(failure{reason.code ? reason.code : errc::connection_lost,
                         std::make_shared<const close_reason>(reason)});
}

bool is_missing(const error& fault) {
    const refusal_kind kind = kind_of(fault);
    return fault.code() == reply_code::not_found &&
           (kind == refusal_kind::no_queue || kind == refusal_kind::no_exchange);
}

proto::interruption interruption_of(const error& fault) {
    if (fault.code() == reply_code::not_found)
        return is_missing(fault) ? proto::interruption::gone : proto::interruption::away;
    close_reason reason = reason_for(fault);
    reason.code = fault.code();
    return proto::interruption_of(reason);
}

bool is_away(const error& fault) {
    return interruption_of(fault) == proto::interruption::away;
}

bool is_channel_limit(const error& fault) {
    return kind_of(fault) == refusal_kind::channel_limit;
}

bool is_queue_limit(const error& fault) {
    return kind_of(fault) == refusal_kind::queue_limit;
}

bool is_login_refused(const error& fault) {
    return fault.code() == errc::login_refused ||
           kind_of(fault) == refusal_kind::no_vhost_permission;
}

bool names_another_queue(const error& fault, const std::string& own_queue) {
    constexpr std::size_t compared_size_max = 100; // the broker cuts long texts
    if (fault.code() != reply_code::internal_error || fault.reason() == nullptr)
        return false;
    const std::string& text = fault.reason()->text;
    return text.contains("queue '") &&
           !text.contains(("'" + own_queue + "'").substr(0, compared_size_max));
}

bool is_channel_error(const error& fault) {
    return fault.code() == reply_code::access_refused || fault.code() == reply_code::not_found ||
           fault.code() == reply_code::resource_locked ||
           fault.code() == reply_code::precondition_failed ||
           fault.code() == reply_code::content_too_large ||
           fault.code() == reply_code::no_consumers;
}

std::optional<std::uint64_t> refused_size(std::string_view text) {
    return text.contains("larger than") ? number_after(text, "message size ") : std::nullopt;
}

bool is_message_refused(const publish_outcome& outcome) {
    return outcome.what() == publish_outcome::kind::refused &&
           (proto::is_invalid_message(outcome.code()) || refused_size(outcome.text()));
}

queue_kind parse_queue_kind(std::string_view refusal) {
    const std::string argument = name_between(refusal, "invalid arg '", "'");
    if (argument == "x-priority")
        return queue_kind::stream;
    if (argument != "x-stream-offset")
        return queue_kind::unknown;
    return refusal.ends_with("of queue type rabbit_classic_queue") ? queue_kind::classic
                                                                   : queue_kind::other;
}

std::optional<queue_difference> parse_difference(std::string_view refusal) {
    constexpr std::string_view before_name = "inequivalent arg '";
    constexpr std::string_view before_value = " but current is ";
    const std::size_t name_at = refusal.find(before_name);
    if (name_at == std::string_view::npos)
        return std::nullopt;
    const std::string_view rest = refusal.substr(name_at + before_name.size());
    const std::string name(rest.substr(0, rest.find('\'')));

    const std::size_t value_at = refusal.rfind(before_value);
    std::string_view value =
        value_at == std::string_view::npos ? "" : refusal.substr(value_at + before_value.size());
    if (value == "none")
        return queue_difference{name};
    if (value.starts_with("the value "))
        value = value.substr(0, value.rfind(" of type '"));
    const std::size_t quote_at = value.find('\'');
    if (quote_at == std::string_view::npos || !value.substr(quote_at + 1).ends_with('\''))
        return queue_difference{.name = name, .is_cut = true};
    return queue_difference{name,
                            std::string(value.substr(quote_at + 1, value.size() - quote_at - 2))};
}

} // namespace taskwire::tools
