#include <cstdlib>
#include <set>

#include "support.hpp"

/// Blocking calls against the RabbitMQ of $AMQP_URL. Standard C++ alone: it runs on Windows, too.
namespace taskwire::test {
namespace {

client_options broker_options() {
    const char* url = std::getenv("AMQP_URL");
    REQUIRE_MESSAGE(url != nullptr, "AMQP_URL names no broker; on_broker.sh sets it");
    return client_options::from_uri(url);
}

struct with_queue {
    void put(std::string_view body) const {
        REQUIRE(publisher.publish({.routing_key = queue}, {}, body).confirmed());
    }
    got get() const { return client.request(spec::basic::get{.queue = queue}); }

    blocking::client client{broker_options()};
    std::string_view queue{client.request(spec::queue::declare{.exclusive = true})->queue};
    blocking::publisher publisher = client.open_publisher();
};

} // namespace

TEST_SUITE_BEGIN("broker");

TEST_CASE_FIXTURE(with_queue, "four threads publish and four consume: each message comes once") {
    constexpr std::size_t share = 500;
    const auto consumer = client.open_consumer(queue, {.prefetch_count = 16});
    const blocking::batch batch{publisher};
    const auto publish = [&](std::size_t first) {
        for (auto number = first; number < first + share; ++number)
            if (number % 5 == 0)
                put(std::to_string(number));
            else
                batch.publish({.routing_key = queue}, {}, std::to_string(number));
        CHECK(batch.wait().empty());
    };
    const auto consume = [&] {
        std::set<std::string> bodies;
        const auto end = std::chrono::steady_clock::now() + 60s;
        while (bodies.size() < share && std::chrono::steady_clock::now() < end)
            if (const auto task = consumer.next_within(1ms)) { // deadlines race with deliveries
                CHECK(bodies.emplace(task->body()).second);
                CHECK(consumer.ack(*task) == settle_result::sent);
            }
        return bodies;
    };
    std::vector<std::future<void>> publishing;
    std::vector<std::future<std::set<std::string>>> consuming;
    for (std::size_t i = 0; i < 4; ++i) {
        publishing.push_back(aside([&, i] { publish(i * share); }));
        consuming.push_back(aside(consume));
    }
    std::set<std::string> all;
    for (std::size_t i = 0; i < 4; ++i) {
        publishing[i].get();
        all.merge(consuming[i].get());
    }
    CHECK(all.size() == 4 * share);
    CHECK(client.read_counters().confirmed == 4 * share);
    consumer.close();
    CHECK(get().empty);
}

TEST_CASE_FIXTURE(with_queue, "refusals carry the broker's words, and the client goes on") {
    const auto what = thrown_by([&] { return client.open_consumer("blocking.absent"); });
    CHECK(what.code() == reply_code::not_found);
    CHECK(says(what, "blocking.absent"));
    const auto lost =
        publisher.publish({.routing_key = "blocking.absent", .mandatory = true}, {}, "");
    CHECK(lost.what() == kind::returned);
    CHECK(lost.text() == "NO_ROUTE");
    put("fine");
    publisher.close();
    CHECK(publisher.publish({}, {}, "").what() == kind::refused);

    auto wrong = broker_options();
    wrong.connect.protocol.credentials.password = "wrong";
    CHECK(says(thrown_by([&] { return blocking::client{wrong}; }), "ACCESS_REFUSED"));
}

TEST_CASE_FIXTURE(with_queue, "a body that no socket takes at once is got, requeued, settled") {
    std::string body(std::size_t{12} << 20U, 'x');
    for (std::size_t i = 0; i < body.size(); i += 999)
        body[i] = static_cast<char>(i);
    put(body);
    const auto first = get();
    CHECK((first.message.body() == body));
    CHECK(client.nack(first.message, true) == settle_result::sent);
    const auto again = get();
    CHECK(again.message.redelivered());
    CHECK(client.ack(again.message) == settle_result::sent);
    CHECK(client.reject(again.message, true) == settle_result::unknown);
}

TEST_CASE_FIXTURE(with_queue, "a consumer pauses, resumes, settles many and is cancelled") {
    const auto consumer = client.open_consumer(queue);
    consumer.set_prefetch(2);
    consumer.pause();
    put("a");
    put("b");
    CHECK(client.request(spec::queue::declare{.queue = queue, .passive = true})->message_count ==
          2);
    consumer.resume();
    CHECK(consumer.next().value().body() == "a");
    consumer.nack(consumer.next().value(), true);
    consumer.ack_up_to(consumer.next().value());
    consumer.cancel();
    CHECK_FALSE(consumer.next());
    consumer.close();
    CHECK(get().empty);
}

TEST_CASE_FIXTURE(with_queue, "a cancelled no_ack consumer returns its messages after a stop") {
    const auto consumer = client.open_consumer(queue, {.no_ack = true});
    put("a");
    put("b");
    client.request_stop();
    CHECK(!consumer.next());
    consumer.cancel();
    CHECK(consumer.next().value().body() == "a");
    CHECK(consumer.next().value().body() == "b");
    CHECK(!consumer.next());
}

TEST_CASE_FIXTURE(with_queue, "an RPC call returns its reply, or says why there is none") {
    const auto requests = client.open_consumer(queue);
    const auto rpc = client.open_rpc_client();
    auto calling = aside([&] { return rpc.call({.routing_key = queue}, {}, "12"); });
    const auto request = requests.next().value();
    const auto asked = request.properties();
    CHECK(request.body() == "12");
    static_cast<void>(publisher.publish({.routing_key = asked.reply_to.value()},
                                        {.correlation_id = asked.correlation_id}, "144"));
    CHECK(calling.get().body() == "144");
    CHECK(thrown_by([&] { return rpc.call({.routing_key = queue}, {}, "", 20ms); }).code() ==
          errc::call_timed_out);
    CHECK(thrown_by([&] { return rpc.call({.routing_key = "blocking.absent"}, {}, ""); }).code() ==
          reply_code::no_route);
}

TEST_CASE_FIXTURE(with_queue, "reply answers a call and acknowledges its request") {
    const auto requests = client.open_consumer(queue);
    const auto rpc = client.open_rpc_client();
    auto calling = aside([&] { return rpc.call({.routing_key = queue}, {}, "12"); });
    const auto request = requests.next().value();
    CHECK(requests.reply(request, "144", {.content_type = "text/plain"}).confirmed());
    const auto answer = calling.get();
    CHECK(answer.body() == "144");
    CHECK(answer.properties().content_type == "text/plain");

    calling = aside([&] { return rpc.call({.routing_key = queue}, {}, "3"); });
    const auto acknowledged = requests.next().value();
    requests.ack(acknowledged);
    CHECK(requests.reply(acknowledged, "9").confirmed());
    CHECK(calling.get().body() == "9");

    put("no reply_to");
    CHECK(requests.reply(requests.next().value(), {}).text() == "the request has no reply_to");
    requests.close();
    CHECK(requests.reply(request, "again").code() == errc::stale_delivery);
    CHECK(get().empty);
}

TEST_CASE_FIXTURE(with_queue, "a reply that the broker refuses fails only its own call") {
    const auto requests = client.open_consumer(queue);
    const auto rpc = client.open_rpc_client();
    const auto call = [&] { return rpc.call({.routing_key = queue}, {}, ""); };
    auto failing = aside([&] { return thrown_by(call); });
    CHECK(requests.reply(requests.next().value(), "", {.expiration = "soon"}).status() ==
          kind::refused);
    const auto failure = failing.get();
    CHECK(failure.code() == errc::call_failed);
    CHECK(says(failure, "expiration"));
    auto calling = aside(call);
    const auto request = requests.next().value();
    CHECK_FALSE(request.redelivered());
    requests.reply(request, "fine");
    CHECK(calling.get().body() == "fine");
}

TEST_CASE_FIXTURE(with_queue, "run sends what its handler returns, or why that is not possible") {
    const auto requests = client.open_consumer(queue);
    const std::string large(100'000, 'x');
    const auto answer = [&](const delivery& request) {
        if (request.body() == "throw")
            throw std::runtime_error{"no such number"};
        response result{request.body() == "large" ? large : "144"};
        result.content_type = request.body() == "unsendable" ? large : "text/plain";
        return result;
    };
    auto serving = aside([&] { requests.run(answer, {.on_throw = on_throw::reject}); });
    const auto rpc = client.open_rpc_client();
    const auto call = [&](std::string_view body) {
        return rpc.call({.routing_key = queue}, {}, body);
    };
    CHECK(call("large").body() == large);
    CHECK(says(thrown_by([&] { return call("throw"); }), "no such number"));
    CHECK(says(thrown_by([&] { return call("unsendable"); }), "the reply cannot be sent"));
    const auto square = call("12");
    CHECK(square.body() == "144");
    CHECK(square.properties().content_type == "text/plain");
    requests.close();
    serving.get();
    CHECK(get().empty);
}

TEST_CASE_FIXTURE(with_queue, "a message for a missing exchange is refused") {
    const auto outcome = publisher.publish({.exchange = "blocking.absent"}, {}, {});
    CHECK(outcome.status() == kind::refused);
    CHECK(outcome.code() == reply_code::not_found);
    put("fine");
}

TEST_CASE_FIXTURE(with_queue, "bytes and properties that were built from temporaries arrive") {
    message_properties properties;
    properties.message_id = "order-" + std::to_string(1'234'567'890'123);
    properties.headers = table{{"customer", 7}};
    properties.delivery_mode = delivery_mode::transient;
    const std::vector<std::uint8_t> bytes{0, 1, 255};
    REQUIRE(publisher.publish({.routing_key = queue, .mandatory = false}, properties, bytes)
                .confirmed());
    const auto received = get();
    CHECK(message_properties{received.message} == properties);
    CHECK(std::ranges::equal(received.message.body_bytes(), bytes));
}

TEST_CASE("handles keep their client open, and may end in any thread") {
    std::optional<with_queue> first{std::in_place};
    auto consumer = first->client.open_consumer(first->queue);
    first->put("kept");
    first.reset();
    auto last = aside([&] { return blocking::consumer{std::move(consumer)}.next(); });
    CHECK(last.get().value().body() == "kept");
}

TEST_SUITE_END();

} // namespace taskwire::test
