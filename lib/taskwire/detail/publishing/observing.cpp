#include <taskwire/detail/publishing/observing.hpp>

#include <taskwire/detail/session/channel_core.hpp>

namespace taskwire::detail {
namespace {

failure end_unconfirmed(publish_observation& observation, failure fault) {
    if (fault)
        end_publish(observation, fault, /*was_sent=*/false);
    else
        observation.end(publish_outcome{publish_outcome::kind::unknown});
    return fault;
}

} // namespace

void end_with_copy(publish_observation& observation, const publish_outcome& outcome) {
    publish_outcome copy{outcome.kind_, outcome.code_, outcome.details_->text};
    copy.may_be_duplicated_ = outcome.may_be_duplicated_;
    copy.details_->is_blamed = outcome.details_->is_blamed;
    observation.end(copy);
}

void end_publish(publish_observation& observation, const failure& fault, bool was_sent) {
    if (!observation)
        return;
    auto status = was_sent ? publish_outcome::kind::unknown : publish_outcome::kind::refused;
    if (fault.code == reply_code::no_route)
        status = publish_outcome::kind::returned;
    else if (fault.code == errc::nacked)
        status = publish_outcome::kind::nacked;
    observation.end({status, fault.code, describe(fault)});
}

observed_outgoing observe_and_encode(const records& client, const spec::basic::publish& method,
                                     const spec::basic::properties& properties,
                                     const offered_body& body) {
    observed_publish observed{method, properties, body.bytes()};
    auto observation = begin_publish(client, observed);
    return {outgoing{method, observed.properties(), body, client.bodies}, std::move(observation)};
}

observed_outgoing observe_again(const records& client, outgoing message) {
    if (!client.on_publish || message.fault() != errc{})
        return {std::move(message), {}};
    const auto method = message.head().method();
    auto properties = message.head().properties();
    if (!properties.delivery_mode) // otherwise encoding it again would make it persistent
        properties.delivery_mode = delivery_mode::omitted;
    observed_publish observed{method, properties, message.body()};
    auto observation = begin_publish(client, observed);
    if (observed.is_changed())
        message = outgoing{method, observed.properties(), message.offer_body(), client.bodies};
    return {std::move(message), std::move(observation)};
}

failure publish_unconfirmed(channel_core& channel, observed_outgoing outbound) {
    auto fault = channel.publish(std::move(outbound.message));
    return outbound.observation ? end_unconfirmed(outbound.observation, fault) : fault;
}

failure publish_unconfirmed(channel_core& channel, const spec::basic::publish& method,
                            const spec::basic::properties& properties, const offered_body& body) {
    observed_publish observed{method, properties, body.bytes()};
    auto observation = begin_publish(channel.queue().records(), observed);
    const auto head = published_head(method, observed.properties());
    return end_unconfirmed(observation, channel.publish(head, body));
}

} // namespace taskwire::detail
