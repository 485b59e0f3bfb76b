#include <taskwire/detail/handlers/replier.hpp>

#include <algorithm>

#include <taskwire/detail/session/channel_core.hpp>
#include <taskwire/detail/session/publish_defaults.hpp>

namespace taskwire::detail {
namespace {

/// A closed channel is not reported as a failure, because the broker redelivers the request.
/// A reply is never mandatory, because RabbitMQ 4.2 changed what that flag means for direct
/// reply-to.
/// *Source*: RabbitMQ, release-notes/4.2.0.md.
failure publish_reply(channel_core& channel, const delivery& request, response answer) {
    const auto request_properties = request.properties();
    if (!request_properties.reply_to)
        return {};
    const spec::basic::publish method{.routing_key = *request_properties.reply_to,
                                      .mandatory = false};
    auto properties = properties_of(answer);
    properties.correlation_id = request_properties.correlation_id;
    const auto fault = channel.publish(published_head(method, properties),
                                       offered_body{static_cast<std::string&&>(answer.body)});
    const bool comes_again = channel.reason() || fault.code == errc::channel_closed;
    return comes_again ? failure{} : fault;
}

} // namespace

spec::basic::properties properties_of(const response& answer) {
    spec::basic::properties properties;
    if (!answer.content_type.empty())
        properties.content_type = answer.content_type;
    if (!answer.headers.empty())
        properties.headers = answer.headers.view();
    return properties;
}

response error_response(std::string_view text) {
    constexpr std::size_t text_size_max = 1'024; // so that the reply fits the smallest frame
    response result;
    result.headers.append(call_error_header, text.substr(0, text_size_max));
    return result;
}

bool is_repeated_direct_request(const delivery& request) {
    return request.redelivered() &&
           is_direct_reply_address(request.properties().reply_to.value_or(""));
}

void replier::on_interrupted() {
    const auto& why = consumer_->channel()->reason();
    if (!why)
        return;
    const bool blames_reply = why->by_peer && why->method == spec::basic::publish::id;
    suspects_replies_ = blames_reply || (why->by_peer && why->code == reply_code::internal_error);
    if (blames_reply) // the broker's limit may be lower than we assumed
        accepted_size_ = 0;
}

/// If a reply makes the broker close the channel or the connection, its request is redelivered, and
/// the same happens again. Settling the request first breaks that cycle, but a connection loss in
/// between would lose the reply. So this is done only for a redelivered request, and only if a
/// reply may have caused the last close or the request uses direct reply-to. The second condition
/// also holds across restarts of the program.
bool replier::settles_first(const delivery& request) const {
    return is_repeated_direct_request(request) ||
           (suspects_replies_ && request.redelivered() && request.properties().reply_to);
}

void replier::reply_and_settle(const delivery& request, response answer,
                               const std::function<void()>& settle) {
    const bool is_settled_first = settles_first(request);
    if (is_settled_first) {
        settle();
        if (request.channel() != consumer_->channel()->id()) // stale, and will be redelivered
            return;
    }
    if (const auto fault = publish_reply(*consumer_->channel(), request, std::move(answer)))
        fail_call(request, fault);
    if (!is_settled_first)
        settle();
}

bool replier::needs_side_channel(const delivery& request, const response& answer) const {
    return answer.body.size() > accepted_size_ && request.properties().reply_to &&
           request.channel() == consumer_->channel()->id();
}

/// A basic.qos follows the reply, and its answer shows that the broker has accepted the reply.
void replier::reply_on_side_channel(delivery request, response answer,
                                    std::function<void(const delivery&)> settle, callback<> done) {
    struct attempt {
        delivery request;
        response answer;
        std::function<void(const delivery&)> settle;
        bool is_settled_first = false;
        bool is_sent = false;
        failure fault{};
    };
    const auto size = answer.body.size();
    const bool is_settled_first = settles_first(request);
    const auto reply = std::make_shared<attempt>(
        attempt{std::move(request), std::move(answer), std::move(settle), is_settled_first});
    const auto send = [reply](channel_core& side) {
        reply->is_sent = true;
        if (reply->is_settled_first)
            reply->settle(reply->request);
        reply->fault = publish_reply(side, reply->request, std::move(reply->answer));
    };
    const auto finish = [self = shared_from_this(), reply, size](const failure& outcome) {
        if (!reply->is_sent) // there was no channel for it
            return self->reply_and_settle(reply->request, std::move(reply->answer),
                                          [&] { reply->settle(reply->request); });
        if (reply->fault || (outcome.reason && outcome.reason->method == spec::basic::publish::id))
            self->fail_call(reply->request, reply->fault ? reply->fault : outcome);
        else if (!outcome)
            self->accepted_size_ = std::max(self->accepted_size_, size);
        if (!reply->is_settled_first)
            reply->settle(reply->request);
    };
    try_on_side_channel(consumer_->channel()->owner(), send,
                        proto::encode_method(spec::basic::qos{}), 0,
                        [&queue = consumer_->queue(), finish,
                         done = std::move(done)](const failure& outcome) mutable {
                            queue.push([finish, outcome, done = std::move(done)]() mutable {
                                finish(outcome);
                                done();
                            });
                        });
}

void replier::fail_call(const delivery& request, const failure& refusal) {
    const auto text = "the reply cannot be sent: " + describe(refusal);
    const auto source = "queue " + consumer_->queue_name();
    log(consumer_->queue(), log_level::warning, text, source);
    if (const auto fault = publish_reply(*consumer_->channel(), request, error_response(text)))
        log(consumer_->queue(), log_level::warning,
            "the error reply cannot be sent: " + describe(fault), source);
}

} // namespace taskwire::detail
