#include <taskwire/publisher.hpp>

namespace taskwire {

asio::awaitable<publisher> publisher::open(const connection& on, const publisher_options& options) {
    return open(on, options, asio::use_awaitable);
}

asio::awaitable<publish_outcome>
publisher::publish_again(const publish_outcome& unconfirmed) const {
    return publish_again(unconfirmed, asio::use_awaitable);
}

detail::observed_outgoing publisher::message_of(const publish_outcome& unconfirmed) const {
    const auto kept = unconfirmed.take_message();
    return detail::observe_again(
        handle_.core()->queue().records(),
        kept ? std::move(*kept)
             : detail::outgoing{errc::message_not_kept, "see publisher::publish_again"});
}

asio::awaitable<publish_outcome> publisher::publish_owned(detail::outgoing message) const {
    return detail::initiate_value<publish_outcome>(
        handle_.core(), asio::use_awaitable,
        [message = std::move(message)](detail::publisher_core& self, detail::operation_id operation,
                                       auto done) mutable {
            self.publish(std::move(message), operation, std::move(done));
        });
}

asio::awaitable<publish_outcome>
publisher::observe_and_publish(const spec::basic::publish& method,
                               const spec::basic::properties& properties,
                               const detail::offered_body& body) const {
    const auto& core = handle_.core();
    const auto& client = core->queue().records();
    observed_publish observed{method, properties, body.bytes()};
    auto begun = detail::begin_publish(client, observed);
    return detail::initiate_value<publish_outcome>(
        core, asio::use_awaitable,
        [message = detail::outgoing{method, observed.properties(), body, client.bodies},
         observation = std::move(begun)]<class Done>(
            detail::publisher_core& self, detail::operation_id operation, Done&& done) mutable {
            const auto wrap = [&] {
                return detail::observed_callback<Done>{std::forward<Done>(done),
                                                       std::move(observation)};
            };
            self.publish(std::move(message), operation, {std::in_place, wrap});
        });
}

asio::awaitable<void> publisher::drain() const {
    return drain(asio::use_awaitable);
}

asio::awaitable<void> publisher::close() const {
    return close(asio::use_awaitable);
}

} // namespace taskwire
