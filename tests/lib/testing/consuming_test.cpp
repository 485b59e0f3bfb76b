// Consumers and their acknowledgements.
#include <lib/testing/site.hpp>

namespace taskwire::test {
namespace {

TEST_SUITE_BEGIN("scenarios");

TEST_CASE_FIXTURE(site, "the prefetch limits unacknowledged deliveries") {
    const auto queue = new_queue();
    fill(queue, {"a", "b", "c", "d", "e"});
    const auto consumer = client.open_consumer(queue, {.prefetch_count = 2});
    CHECK(take(consumer).delivery_tag() == 1);
    consumer.ack_up_to(take(consumer));
    CHECK(take(consumer).body() == "c");
    CHECK(take(consumer).body() == "d");
    CHECK(drain(queue) == texts{"e"});
}

TEST_CASE_FIXTURE(site, "consumers on two connections take turns") {
    const auto queue = new_queue();
    const auto first = client.open_consumer(queue, {.prefetch_count = 0});
    const auto second = blocking::client{broker.options()}.open_consumer(queue, {.no_ack = true});
    fill(queue, {"a", "b", "c", "d"});
    CHECK(take(first).body() == "a");
    CHECK(take(first).body() == "c");
    CHECK(take(second).body() == "b");
    CHECK(take(second).body() == "d");
}

TEST_CASE_FIXTURE(site, "a requeued message keeps its place, and a discarded one is gone") {
    const auto queue = new_queue();
    fill(queue, {"a", "b"});
    client.nack(client.request(spec::basic::get{queue}).message, true);
    const auto again = client.request(spec::basic::get{queue}).message;
    CHECK(again.body() == "a");
    CHECK(again.redelivered());
    client.nack(again, false);
    CHECK(drain(queue) == texts{"b"});
}

TEST_CASE_FIXTURE(site, "deliveries outlive a cancel, but not their channel") {
    const auto queue = new_queue();
    fill(queue, {"a", "b", "c"});
    const auto consumer = client.open_consumer(queue, {.prefetch_count = 2});
    const auto first = take(consumer);
    CHECK(take(consumer).body() == "b");
    consumer.cancel();
    CHECK(consumer.ack(first) == settle_result::sent);
    CHECK(drain(queue) == texts{"c"});
    consumer.close();
    const auto again = take(client.open_consumer(queue));
    CHECK(again.body() == "b");
    CHECK(again.redelivered());
}

TEST_CASE_FIXTURE(site, "a consumer on demand takes one message for each resume") {
    const auto queue = new_queue();
    fill(queue, {"a", "b", "c"});
    const auto consumer = client.open_consumer(queue, {.on_demand = true});
    for (const std::string_view body : {"a", "b"}) {
        consumer.resume();
        CHECK(take(consumer).body() == body);
    }
    CHECK(drain(queue) == texts{"c"});
}

TEST_CASE_FIXTURE(site, "a consumer is refused beside an exclusive one, and without its queue") {
    const auto queue = new_queue();
    const auto sole = client.open_consumer(queue, {.exclusive = true});
    CHECK(thrown_by([&] { return client.open_consumer(queue); }).code() ==
          reply_code::access_refused);
    CHECK(thrown_by([&] { return client.open_consumer(new_name()); }).code() ==
          reply_code::not_found);
}

TEST_CASE_FIXTURE(site, "a queue refuses the offset of a stream") {
    const table offset{{"x-stream-offset", "next"}};
    CHECK_THROWS_WITH(
        std::ignore = client.open_consumer(new_queue(), {.arguments = offset}),
        doctest::Contains("PRECONDITION_FAILED - invalid arg 'x-stream-offset' for queue"));
}

TEST_CASE_FIXTURE(site, "deleting a queue cancels its consumer") {
    const auto queue = new_queue();
    fill(queue, {"a"});
    const auto consumer = blocking::client{broker.options()}.open_consumer(queue);
    CHECK(take(consumer).body() == "a");
    CHECK(refusal(spec::queue::delete_{.queue = queue, .if_unused = true}) ==
          reply_code::precondition_failed);
    client.request(spec::queue::delete_{queue});
    CHECK(thrown_by([&] { return take(consumer); }).code() == errc::consumer_cancelled);
}

TEST_CASE_FIXTURE(site, "heartbeats keep an idle connection open") {
    auto options = broker.options();
    options.connect.protocol.heartbeat = 1s;
    options.recovery.reconnect_for = 0ms;
    CHECK_FALSE(blocking::client{options}.open_consumer(new_queue()).next_within(2500ms));
}

TEST_CASE_FIXTURE(site, "a consumer of a lower priority gets what the others have no room for") {
    const auto queue = new_queue();
    const auto low = client.open_consumer(queue, {.arguments = table{{"x-priority", -1}}});
    const auto high = client.open_consumer(queue, {.prefetch_count = 2});
    fill(queue, {"a", "b", "c"});
    CHECK(take(high).body() == "a");
    CHECK(take(high).body() == "b");
    CHECK(take(low).body() == "c");
}

TEST_CASE_FIXTURE(site, "a standby takes over when the single active consumer ends") {
    for (const std::string_view type : {"classic", "quorum"}) {
        const auto queue = new_queue({{"x-queue-type", type}, {"x-single-active-consumer", true}});
        const auto active = client.open_consumer(queue);
        fill(queue, {"a", "b"});
        CHECK(take(active).body() == "a");
        const auto standby = client.open_consumer(queue);
        active.close();
        CHECK(take(standby).body() == "a");
    }
}

TEST_CASE_FIXTURE(site, "since RabbitMQ 4.3, only quorum queues take x-consumer-timeout") {
    if (!broker.is_at_least_4_3())
        return;
    const table timeout{{"x-consumer-timeout", 1h}};
    const auto quorum = new_queue(table{timeout}.append("x-queue-type", "quorum"));
    client.open_consumer(quorum, {.arguments = timeout}).close();
    CHECK(thrown_by([&] { return new_queue(timeout); }).code() == reply_code::precondition_failed);
    const auto consume = [&] { return client.open_consumer(new_queue(), {.arguments = timeout}); };
    CHECK(thrown_by(consume).code() == reply_code::precondition_failed);
}

TEST_SUITE_END();

} // namespace
} // namespace taskwire::test
