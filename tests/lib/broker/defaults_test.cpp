#include <doctest/doctest.h>

#include <asio/post.hpp>

#include <taskwire/rpc_client.hpp>

#include "serving.hpp"

/// What a program gets if it leaves `durable`, `mandatory` and `delivery_mode` out.
namespace taskwire::test {
namespace {

/// Publishes with a callback on the strand, where a message is encoded without a copy.
template <class Sender>
void publish_on_strand(const Sender& sender, const spec::basic::publish& method,
                       const spec::basic::properties& properties) {
    std::promise<void> completion;
    asio::post(sender.get_executor(), [&] {
        sender.publish(method, properties, "", [&](const auto&) { completion.set_value(); });
    });
    take(completion.get_future());
}

TEST_SUITE("publish") {
    TEST_CASE("a message is persistent unless it says otherwise, whichever way it leaves") {
        serving site;
        const auto inbox = site.consume(site.queue, {.no_ack = true});
        const auto confirming = site.open_publisher();
        const auto plain = site.open_channel();
        const spec::basic::publish method{.routing_key = site.queue};
        using mode = std::optional<std::uint8_t>;
        const std::pair<mode, mode> cases[] = {
            {{}, 2}, {1, 1}, {2, 2}, {delivery_mode::omitted, {}}};
        for (const auto& [given, expected] : cases) {
            const spec::basic::properties properties{.delivery_mode = given};
            CHECK(take(confirming.publish(method, properties, "", use_future)).confirmed());
            take(plain.publish(method, properties, "", use_future));
            publish_on_strand(confirming, method, properties);
            publish_on_strand(plain, method, properties);
            for (int count = 0; count < 4; ++count)
                CHECK((take(inbox.next(use_future)).properties().delivery_mode == expected));
        }
    }

    TEST_CASE("a message that reaches no queue is returned, unless it is not mandatory") {
        on_broker site;
        const auto sender = site.open_publisher();
        const auto outcome = take(sender.publish({.routing_key = "no queue"}, {}, "", use_future));
        CHECK(outcome.status() == publish_outcome::kind::returned);
        const spec::basic::publish broadcast{.routing_key = "no queue", .mandatory = false};
        CHECK(take(sender.publish(broadcast, {}, "", use_future)).confirmed());
    }

    TEST_CASE("a plain channel's message is never mandatory") {
        serving site;
        const auto inbox = site.consume(site.queue, {.no_ack = true});
        const auto plain = site.open_channel();
        take(plain.request(spec::confirm::select{}, use_future)); // mandatory now adds a header
        take(plain.publish({.routing_key = site.queue}, {}, "", use_future));
        publish_on_strand(plain, {.routing_key = site.queue}, {});
        for (int count = 0; count < 2; ++count)
            CHECK(take(inbox.next(use_future)).headers().empty());
    }

    TEST_CASE("a direct reply with the defaults is confirmed, and has no delivery mode") {
        serving site;
        const auto inbox = site.consume(site.queue, {.no_ack = true});
        const auto caller = take(rpc_client::open(site.near, {}, use_future));
        auto call = caller.call({.routing_key = site.queue}, {}, "", use_future);
        const auto request = take(inbox.next(use_future));
        CHECK((request.properties().delivery_mode == delivery_mode::persistent));
        site.answer(request, "reply");
        CHECK_FALSE(take(std::move(call)).properties().delivery_mode.has_value());
    }

    TEST_CASE("a declaration is durable, and its refusal names the setting for a transient one") {
        on_broker site;
        const std::string name = site.new_queue().substr(std::string_view{"amq."}.size());
        channel used;
        const auto request = [&](const auto& method) {
            used = site.open_channel(); // a refusal closes the previous one
            return used.request(method, use_future);
        };
        const spec::exchange::declare durable{.exchange = name, .type = "fanout"};
        const spec::exchange::declare transient{
            .exchange = name, .type = "fanout", .durable = false};
        take(request(transient));
        CHECK(text_of_failure(request(durable)).ends_with("declare it with .durable = false"));
        take(request(spec::exchange::delete_{.exchange = name}));
        take(request(durable));
        CHECK(text_of_failure(request(transient)).ends_with("current is 'true'"));
        take(request(spec::exchange::delete_{.exchange = name}));

        take(request(spec::queue::declare{.queue = name}));
        CHECK(text_of_failure(request(spec::queue::declare{.queue = name, .durable = false}))
                  .ends_with("current is 'true'"));
        take(request(spec::queue::delete_{.queue = name}));
    }
}

} // namespace
} // namespace taskwire::test
