// The blocking RPC server: `consumer::reply`.
#include <taskwire/blocking.hpp>

#include <taskwire/detail/blocking/blocking_states.hpp>
#include <taskwire/detail/handlers/replier.hpp>
#include <taskwire/detail/session/channel_core.hpp>

namespace taskwire::blocking {
namespace {

/// A reply is not published again after an outage, because the broker then redelivers the request.
constexpr publisher_options reply_publishing{.confirm_timeout = std::chrono::seconds{30},
                                             .on_loss = on_loss::report,
                                             .report_unread_failures = false};

/// True if the reply itself is at fault, so that handling the request again would not help.
bool is_rejected(const publish_outcome& outcome) {
    const auto code = outcome.code();
    if (outcome.status() != publish_outcome::kind::refused)
        return outcome.status() == publish_outcome::kind::nacked;
    return code == reply_code::precondition_failed || proto::is_invalid_message(code);
}

publish_outcome not_sent(std::error_code code, std::string text) {
    return {publish_outcome::kind::refused, code, std::move(text)};
}

} // namespace

/// Each reply in flight has its own channel. If the broker refuses a reply and closes that channel,
/// no other reply is lost. A reply is not mandatory, so a caller that has gone causes no requeue.
publish_outcome consumer::state::publish_reply(std::string_view address,
                                               const spec::basic::properties& properties,
                                               body_view body, const timeout& within) {
    publisher channel;
    {
        const detail::shared_loop::visit locked{context->loop};
        if (!idle_publishers.empty()) {
            channel = std::move(idle_publishers.back());
            idle_publishers.pop_back();
        }
    }
    try {
        if (!channel)
            channel = owner.open_publisher(reply_publishing, within);
    } catch (const error& fault) {
        if (fault.code() != errc::request_timed_out &&
            fault.code() != std::errc::operation_canceled)
            throw;
        return not_sent(fault.code(), fault.what());
    }
    auto outcome =
        channel.publish({.routing_key = address, .mandatory = false}, properties, body, within);
    const detail::shared_loop::visit locked{context->loop};
    idle_publishers.push_back(std::move(channel));
    return outcome;
}

publish_outcome consumer::reply(const delivery& request, body_view body,
                                const spec::basic::properties& properties,
                                const timeout& within) const {
    bool needs_settling = false;
    {
        const detail::blocking_call call{state_};
        const auto& core = state_->core();
        const bool is_taken_back =
            core.channel()->id() != request.id().channel || core.channel()->reason();
        if (is_taken_back && !core.options().no_ack)
            return not_sent(errc::stale_delivery, "the request's channel has closed");
        needs_settling = !core.options().no_ack && !core.is_stale(request);
    }
    const auto request_properties = request.properties();
    const bool has_address = !request_properties.reply_to.value_or("").empty();
    if (needs_settling && (!has_address || detail::is_repeated_direct_request(request))) {
        ack(request);
        needs_settling = false;
    }
    if (!has_address)
        return not_sent(errc::name_refused, "the request has no reply_to");

    const auto send = [&](spec::basic::properties sent, body_view bytes) {
        sent.correlation_id = request_properties.correlation_id;
        return state_->publish_reply(*request_properties.reply_to, sent, bytes, within);
    };
    auto outcome = send(properties, body);
    if (is_rejected(outcome)) {
        const auto notice = detail::error_response("the reply cannot be sent: " + outcome.text());
        send({.headers = notice.headers.view()}, {});
    }
    if (needs_settling && (outcome.confirmed() || is_rejected(outcome)))
        ack(request);
    else if (needs_settling)
        reject(request, /*requeue=*/true);
    // A server without write permission can answer no request, so it must stop taking them.
    if (outcome.status() == publish_outcome::kind::refused &&
        outcome.code() == reply_code::access_refused)
        throw error{detail::failure_with(outcome.code(), "cannot reply: " + outcome.text())};
    return outcome;
}

} // namespace taskwire::blocking
