// What only the test broker offers: filling, inspecting, waiting, and reporting its limits.
#include <lib/testing/site.hpp>

namespace taskwire::test {
namespace {

TEST_SUITE_BEGIN("broker");

TEST_CASE("make_delivery carries the body, the properties and the method") {
    const auto message =
        testing::make_delivery("body", {.headers = table{{"attempt", 2}}, .type = "order"}, "key");
    CHECK(message.body() == "body");
    CHECK(message.routing_key() == "key");
    CHECK(message.headers().get<int>("attempt") == 2);
    CHECK(message.clone().properties().type == "order");
    CHECK(testing::make_delivery({.redelivered = true}, {}, "").redelivered());

    const std::string too_long(256, 'x');
    CHECK_THROWS_AS(std::ignore = testing::make_delivery("", {.type = too_long}),
                    std::system_error);
    CHECK_THROWS_AS(std::ignore = testing::make_delivery("", {}, too_long), std::system_error);

    const testing::broker broker;
    CHECK(blocking::client{broker.options()}.ack(message) == settle_result::stale);
}

TEST_CASE("a test fills and inspects queues") {
    testing::broker broker;
    broker.fill("jobs", {"a", "b"});
    broker.declare_exchange("events", "topic");
    broker.bind("jobs", "events", "job.*");
    broker.publish({"events", "job.new"}, {.type = "job"}, "c");
    CHECK(broker.bodies("jobs") == texts{"a", "b", "c"});
    CHECK(broker.messages("jobs").back().properties().type == "job");
    CHECK_THROWS_WITH(broker.publish({"events", "other"}, {}, ""),
                      "no queue for routing key 'other'");
    CHECK_THROWS_AS(broker.publish({"", "jobs"}, {.type = std::string(256, 'x')}, ""),
                    testing::broker_error);
    CHECK_THROWS_AS(std::ignore = broker.is_drained("typo"), testing::broker_error);

    const auto consumer = blocking::client{broker.options()}.open_consumer("jobs");
    consumer.ack(take(consumer));
    broker.wait_until([&] { return broker.stats("jobs").acknowledged == 1; });
    CHECK(broker.stats("jobs").unacknowledged == 1);
    CHECK(broker.bodies("jobs") == texts{"c"});
}

TEST_CASE("a wait that times out describes the queues") {
    testing::broker broker{1ms};
    broker.fill("jobs", {"a"});
    CHECK_THROWS_WITH(broker.wait_until_drained("jobs"),
                      "timed out after 1 ms of waiting until queue 'jobs' is drained\n"
                      "  queue 'jobs': 1 ready, 0 unacknowledged, 0 consumers");
}

TEST_CASE("time passes only on command, and a cycle of expiries ends") {
    testing::broker broker;
    const table delay{{"x-message-ttl", 1h}, {"x-dead-letter-exchange", ""}};
    broker.declare_queue("first", table{delay}.append("x-dead-letter-routing-key", "second"));
    broker.declare_queue("second", table{delay}.append("x-dead-letter-routing-key", "first"));
    broker.fill("first", {"a"});
    broker.advance_time(2h - 1ms);
    CHECK(broker.bodies("second") == texts{"a"});
    broker.advance_time(1ms);
    CHECK(broker.is_drained("first"));
    CHECK(broker.is_drained("second"));
}

// RabbitMQ 3.10 differs here, so this is not a scenario.
TEST_CASE("a quorum queue orders and counts messages as in RabbitMQ 4.3") {
    testing::broker broker;
    broker.declare_queue("jobs", table{{"x-queue-type", "quorum"}});
    const auto publish = [&](std::uint8_t priority) {
        broker.publish({"", "jobs"}, {.priority = priority}, std::to_string(priority));
    };
    publish(3);
    broker.fill("jobs", {"none"});
    const blocking::client client{broker.options()};
    const auto first = client.request(spec::basic::get{"jobs"}).message;
    publish(31);
    publish(40);
    client.nack(first, true);
    broker.wait_for_messages("jobs", 4);
    CHECK(broker.bodies("jobs") == texts{"none", "31", "40", "3"});
    CHECK(broker.messages("jobs").front().acquired_count() == 1);
    CHECK(broker.messages("jobs").front().delivery_count() == 0);
}

TEST_CASE("nacks and cancels come on command") {
    testing::broker broker;
    broker.declare_queue("jobs");
    const blocking::client client{broker.options()};
    const auto publisher = client.open_publisher();
    broker.nack_next(2);
    for (const auto expected : {kind::nacked, kind::nacked, kind::confirmed})
        CHECK(publisher.publish({.routing_key = "jobs"}, {}, "").status() == expected);
    CHECK(broker.stats("jobs").ready == 1);

    const auto consumer = client.open_consumer("jobs");
    take(consumer);
    broker.cancel_consumers("jobs");
    CHECK(thrown_by([&] { return take(consumer); }).code() == errc::consumer_cancelled);
    broker.wait_for_messages("jobs");
}

TEST_CASE("a declaration that differs is refused with both values") {
    testing::broker broker;
    broker.fill("jobs", {"a"});
    CHECK_THROWS_WITH(broker.declare_queue("jobs", table{{"x-queue-type", "quorum"}}),
                      doctest::Contains("'jobs': received 'quorum' but current is 'classic'"));
    CHECK_THROWS_WITH(broker.declare_queue("jobs", table{{"x-message-ttl", 2s}}),
                      doctest::Contains("received '2000' but current is none"));
}

TEST_CASE("a client restores a transient queue after an outage") {
    testing::broker broker;
    broker.permit_transient_queues();
    const blocking::client client{broker.options()};
    client.request(spec::queue::declare{.queue = "jobs", .durable = false});
    const auto consumer = client.open_consumer("jobs");
    broker.stop();
    CHECK_FALSE(broker.has_queue("jobs"));
    auto impatient = broker.options();
    impatient.recovery.start_for = 0ms;
    CHECK(thrown_by([&] { return blocking::client{impatient}; }).code() ==
          std::errc::connection_refused);
    broker.start();
    broker.wait_for_consumers("jobs");
}

TEST_CASE("the client and the test both learn the name of a missing feature") {
    testing::broker broker;
    broker.declare_queue("jobs");
    auto options = broker.options();
    options.recovery.reconnect_for = 0ms;
    const blocking::client client{options};
    const auto check_missing = [&](const char* name, const std::function<void()>& use) {
        CHECK_THROWS_WITH_AS(use(), doctest::Contains(name), error);
        CHECK_THROWS_WITH(broker.wait_for_messages("jobs"), doctest::Contains(name));
    };
    const auto declare = [&](const table& arguments) {
        client.request(
            spec::queue::declare{.queue = "other", .durable = true, .arguments = arguments});
    };
    check_missing("'x-delayed-retry-min'", [&] { declare({{"x-delayed-retry-min", 1}}); });
    check_missing("'stream'", [&] { declare({{"x-queue-type", "stream"}}); });
    check_missing("'x-random'",
                  [&] { client.request(spec::exchange::declare{"events", "x-random"}); });
    const table plugin{{"x-plugin", 1}};
    const spec::exchange::declare events{
        .exchange = "a", .type = "topic", .durable = false, .arguments = plugin};
    check_missing("'x-plugin'", [&] { client.request(events); });
    check_missing("'x-plugin'",
                  [&] { std::ignore = client.open_consumer("jobs", {.arguments = plugin}); });
    check_missing("'staging'", [&] {
        options = broker.options();
        options.connect.protocol.virtual_host = "staging";
        std::ignore = blocking::client{options};
    });

    const auto publisher = client.open_publisher({.on_loss = on_loss::publish_again});
    CHECK(publisher.publish({}, {.headers = table{{"CC", array{"jobs"}}}}, "").code() ==
          reply_code::not_implemented);
    CHECK_THROWS_WITH(broker.verify(), doctest::Contains("'CC'"));
    CHECK(publisher.publish({.mandatory = false}, {}, "").confirmed());
}

TEST_CASE("a test names arguments to ignore") {
    testing::broker broker;
    broker.ignore_argument("x-plugin");
    const table arguments{{"x-plugin", 1}};
    broker.fill("jobs", {"a"});
    broker.declare_queue("jobs", arguments);
    const blocking::client client{broker.options()};
    client.request(spec::queue::declare{.queue = "jobs", .durable = true, .arguments = arguments});
    client.request(spec::exchange::declare{
        .exchange = "events", .type = "topic", .durable = false, .arguments = arguments});
    CHECK(take(client.open_consumer("jobs", {.arguments = arguments})).body() == "a");
    CHECK_THROWS_WITH(broker.declare_queue("jobs", table{arguments}.append("x-other", 1)),
                      doctest::Contains("'x-other'; see broker.ignore_argument()"));
}

TEST_CASE("the first connection names the virtual host") {
    testing::broker broker;
    broker.fill("jobs", {"a"});
    auto options = broker.options();
    options.connect.protocol.virtual_host = "staging";
    CHECK(take(blocking::client{options}.open_consumer("jobs")).body() == "a");
    CHECK_THROWS_WITH(std::ignore = blocking::client{options}.open_consumer("typo"),
                      doctest::Contains("no queue 'typo' in vhost 'staging'"));
}

TEST_CASE("the callback gets a missing feature only if no call has reported it") {
    texts reports;
    for (const bool is_verified : {true, false}) {
        testing::broker broker;
        broker.on_missing_feature([&](const std::string& text) { reports.push_back(text); });
        use_missing_feature(broker);
        if (is_verified)
            CHECK_THROWS_AS(broker.verify(), testing::broker_error);
        CHECK(reports.empty());
    }
    REQUIRE(reports.size() == 1);
    CHECK(reports[0].ends_with("does not implement the header 'CC'"));
}

// exit_test.sh runs each subcase in a process of its own.
TEST_CASE("an unreported missing feature" * doctest::test_suite("exit") * doctest::skip()) {
    SUBCASE("local") {
        use_missing_feature(testing::broker{});
    }
    SUBCASE("static") {
        static const testing::broker broker;
        use_missing_feature(broker);
    }
    SUBCASE("unwinding") {
        CHECK_THROWS([] {
            const testing::broker broker;
            use_missing_feature(broker);
            throw std::runtime_error{"an error that the test expects"};
        }());
    }
    SUBCASE("throwing-callback") {
        testing::broker broker;
        broker.on_missing_feature([](const std::string& text) { throw std::runtime_error{text}; });
        use_missing_feature(broker);
    }
}

TEST_CASE("a client that outlives the broker gives up") {
    blocking::consumer consumer;
    {
        testing::broker broker;
        broker.declare_queue("jobs");
        consumer = blocking::client{broker.options()}.open_consumer("jobs");
    }
    CHECK_THROWS_WITH(take(consumer), doctest::Contains("the test broker was shut down"));
}

TEST_CASE("clients on several threads send to each other at once") {
    testing::broker broker;
    broker.fill("left", texts(10, "ball"));
    broker.fill("right", texts(10, "ball"));
    const auto play = [&](std::string_view source, std::string_view target) {
        const blocking::client client{broker.options()};
        const auto consumer = client.open_consumer(source, {.prefetch_count = 20});
        const auto publisher = client.open_publisher();
        for (int round = 0; round < 200; ++round) {
            consumer.ack(take(consumer));
            std::ignore = publisher.publish({.routing_key = target}, {}, "ball");
        }
    };
    auto opponent = aside([&] { play("left", "right"); });
    play("right", "left");
    opponent.get();
    CHECK(broker.stats("left").ready == 10);
    CHECK(broker.stats("right").ready == 10);
}

TEST_CASE("a client restores the bindings of a transient exchange after a restart") {
    testing::broker broker;
    const table urgent{{"urgent", true}};
    broker.declare_exchange("entry", "direct", table{{"alternate-exchange", "amq.fanout"}});
    broker.bind_exchange("amq.topic", "amq.fanout");
    broker.declare_queue("jobs");
    broker.bind("jobs", "amq.headers", "", urgent);
    const blocking::client client{broker.options()};
    client.request(
        spec::exchange::declare{.exchange = "relay", .type = "fanout", .durable = false});
    client.request(spec::exchange::bind{"relay", "amq.topic", "#"});
    client.request(spec::exchange::bind{"amq.headers", "relay"});
    const auto consumer = client.open_consumer("jobs");

    broker.stop();
    CHECK_THROWS_AS(broker.publish({"entry"}, {.headers = urgent}, "a"), testing::broker_error);
    broker.start();
    broker.wait_for_consumers("jobs");
    CHECK_THROWS_AS(broker.publish({"entry"}, {}, "b"), testing::broker_error);
    broker.publish({"entry"}, {.headers = urgent}, "c");
    CHECK(take(consumer).body() == "c");
}

TEST_SUITE_END();

} // namespace
} // namespace taskwire::test
