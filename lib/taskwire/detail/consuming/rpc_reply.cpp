#include <taskwire/detail/consuming/rpc_reply.hpp>

#include <taskwire/detail/session/channel_core.hpp>
#include <taskwire/detail/session/publish_defaults.hpp>

namespace taskwire::detail {

spec::basic::properties properties_of(const response& answer) {
    spec::basic::properties properties;
    if (!answer.content_type.empty())
        properties.content_type = answer.content_type;
    if (!answer.headers.empty())
        properties.headers = answer.headers;
    return properties;
}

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
    const auto fault = channel.publish({method, published_properties{method, properties}.get()},
                                       offered_body{std::move(answer.body)});
    const bool comes_again = channel.reason() || fault.code == errc::channel_closed;
    return comes_again ? failure{} : fault;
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

} // namespace taskwire::detail
