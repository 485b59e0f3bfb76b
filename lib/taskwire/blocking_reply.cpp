// The blocking RPC server: `consumer::reply`.
#include <taskwire/blocking.hpp>

#include <taskwire/detail/blocking_states.hpp>
#include <taskwire/detail/rpc_reply.hpp>

namespace taskwire::blocking {
namespace {

/// True if the reply itself is at fault, so that handling the request again would not help.
bool is_rejected(const publish_outcome& outcome) {
    const auto code = outcome.code();
    if (outcome.status() != publish_outcome::kind::refused)
        return outcome.status() == publish_outcome::kind::nacked;
    return code == reply_code::precondition_failed || code == reply_code::access_refused ||
           code == errc::string_too_long || code == errc::header_exceeds_frame_max;
}

publish_outcome not_sent(errc code, std::string text) {
    return {publish_outcome::kind::refused, code, std::move(text)};
}

} // namespace

/// Replies have a channel of their own, so one that the broker refuses costs no other request. If
/// two threads open one at the same time, the second is dropped after its reply.
publisher consumer::state::reply_publisher(timeout within) {
    {
        const detail::shared_loop::visit locked{context->loop};
        if (replies)
            return replies;
    }
    auto opened = owner.open_publisher({}, within);
    const detail::shared_loop::visit locked{context->loop};
    if (!replies)
        replies = opened;
    return opened;
}

publish_outcome consumer::reply(const delivery& request, body_view body,
                                const spec::basic::properties& properties, timeout within) const {
    bool needs_settling = false;
    {
        const detail::blocking_call call{state_};
        needs_settling = !state_->core().options().no_ack;
        if (needs_settling && state_->core().is_stale(request))
            return not_sent(errc::stale_delivery,
                            "the request is settled, or will be delivered again");
    }
    const auto asked = request.properties();
    const bool has_address = !asked.reply_to.value_or("").empty();
    if (needs_settling && (!has_address || detail::is_repeated_direct_request(request))) {
        ack(request);
        needs_settling = false;
    }
    if (!has_address)
        return not_sent(errc::name_refused, "the request has no reply_to");

    const auto replies = state_->reply_publisher(within);
    const auto send = [&](spec::basic::properties sent, body_view bytes) {
        sent.correlation_id = asked.correlation_id;
        return replies.publish({.routing_key = *asked.reply_to}, sent, bytes, within);
    };
    auto outcome = send(properties, body);
    if (is_rejected(outcome)) {
        const auto notice = detail::error_response("the reply cannot be sent: " + outcome.text());
        send({.headers = notice.headers}, {});
    }
    if (needs_settling && (outcome.confirmed() || is_rejected(outcome)))
        ack(request);
    else if (needs_settling)
        reject(request, /*requeue=*/true);
    return outcome;
}

} // namespace taskwire::blocking
