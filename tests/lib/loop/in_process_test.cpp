#include <functional>
#include <set>

#include <taskwire/loop_client.hpp>
#include <taskwire/testing.hpp>

#include "../blocking/support.hpp"

namespace taskwire::test {

TEST_CASE("a loop_client reaches the test broker without dispatch") {
    testing::broker broker;
    broker.declare_queue("jobs");
    loop_client client{broker.options()};
    client.publish({.routing_key = "jobs"}, {}, "body");
    CHECK_NOTHROW(broker.wait_for_messages("jobs"));
}

TEST_CASE("an empty std::function counts as a callback that was left out") {
    testing::broker broker;
    int error_count = 0;
    loop_client client{broker.options(), {.on_error = [&](const failure&) { ++error_count; }}};
    void (*const no_function)(const failure&) = nullptr;
    client.publish({.routing_key = "missing", .mandatory = true}, {}, "",
                   std::function<void(publish_outcome)>{});
    client.consume("missing", {}, [](const delivery&) {}, no_function);
    broker.wait_until([&] { return !client.dispatch() && error_count == 2; });

    const std::function<void(delivery)> on_delivery;
    CHECK(says(thrown_by([&] { return client.consume("jobs", {}, on_delivery); }), "callback"));
    const std::function<void(const failure&, got)> on_reply;
    CHECK(says(thrown_by([&] { client.request(spec::basic::get{"jobs"}, on_reply); }), "callback"));
}

TEST_CASE("queue_name follows a server-named queue through a reconnect") {
    testing::broker broker;
    std::vector<std::string> names;
    bool is_recovered = false;
    auto options = broker.options();
    options.on_event = [&](const any_client_event& event) {
        is_recovered = std::holds_alternative<client_event::recovered>(event);
    };
    loop_client client{options};
    client.request(spec::queue::declare{.exclusive = true}, [&](const failure&, const auto& reply) {
        names.emplace_back(reply->queue);
        broker.drop_connections();
    });
    broker.wait_until([&] { return !client.dispatch() && is_recovered; });
    client.queue_name(names[0], [&](const failure&, const auto& name) { names.push_back(name); });
    broker.wait_until([&] { return !client.dispatch() && names.size() == 2; });
    CHECK_FALSE(broker.has_queue(names[0]));
    CHECK(broker.has_queue(names[1]));
    CHECK(says(thrown_by([&] { return client.consume("", {}, [](const delivery&) {}); }), "reply"));
}

TEST_CASE("settling the delivery of another client is an error, but settling a stale one is not") {
    testing::broker broker;
    broker.fill("jobs", {"a"});
    broker.fill("own", {"b"});
    std::vector<std::string> errors;
    std::vector<delivery_id> received;
    loop_client client{broker.options(), {.on_error = [&](const failure& fault) {
                           errors.push_back(describe(fault));
                       }}};
    SUBCASE("from a consumer") {
        client.consume("own", {}, [&](const delivery& message) { received.push_back(message); });
    }
    SUBCASE("from basic.get") {
        client.request(spec::basic::get{"own"}, [&](const failure&, const got& reply) {
            received.push_back(reply.message);
        });
    }
    broker.wait_until([&] { return !client.dispatch() && !received.empty(); });
    broker.drop_connections();

    const blocking::client other{broker.options()};
    // Two calls, so that the number of errors shows which delivery was reported.
    client.ack(received.front());
    client.nack(received.front(), true);
    client.ack(testing::make_delivery("c"));
    client.ack(other.request(spec::basic::get{"jobs"}).message);
    client.close();
    broker.wait_until([&] { return !client.dispatch() && client.is_closed(); });
    REQUIRE(errors.size() == 1);
    CHECK(errors[0].find("on the client that received it") != std::string::npos);
    CHECK(broker.stats("jobs").unacknowledged == 1);
}

TEST_CASE("a relay needs no restart and loses nothing, wherever the connection is lost") {
    const auto result = testing::sweep([](testing::broker& broker) {
        broker.fill("inbox", {"a", "b"});
        loop_client client{broker.options(),
                           {.on_error = [](const failure& fault) { throw error{fault}; },
                            .publisher = {.on_loss = on_loss::publish_again}}};
        client.request(
            spec::exchange::declare{.exchange = "copies", .type = "fanout", .durable = false});
        client.request(spec::queue::declare{.queue = "outbox", .durable = true});
        client.request(spec::queue::bind{.queue = "outbox", .exchange = "copies"});
        client.consume("inbox", {}, [&](const delivery& message) {
            client.publish({.exchange = "copies"}, {}, message.body(),
                           [&, id = message.id()](const publish_outcome& outcome) {
                               CHECK(outcome.confirmed());
                               client.ack(id);
                           });
        });
        broker.wait_until([&] {
            client.dispatch();
            if (broker.is_drained("inbox"))
                client.close();
            return client.is_closed();
        });
        const auto copies = broker.bodies("outbox");
        return std::set(copies.begin(), copies.end()).size() == 2;
    });
    CHECK(result);
}

} // namespace taskwire::test
