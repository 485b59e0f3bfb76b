// Scenarios that disturb the whole broker.
#include <lib/testing/site.hpp>

namespace taskwire::test {
namespace {

TEST_SUITE_BEGIN("faults");

TEST_CASE_FIXTURE(site, "an alarm holds back publishers, but not consumers") {
    const auto queue = new_queue();
    fill(queue, {"before"});
    std::promise<std::string> blocked;
    std::promise<std::string> unblocked;
    auto options = broker.options();
    options.connect.on_blocked = [&](bool is_blocked, std::string_view reason) {
        (is_blocked ? blocked : unblocked).set_value(std::string{reason});
    };
    auto alarm = blocked.get_future();
    const auto all_clear = unblocked.get_future();
    const blocking::batch held{blocking::client{options}.open_publisher()};

    broker.block();
    held.publish({.routing_key = queue}, {}, "during");
    REQUIRE(alarm.wait_for(30s) == std::future_status::ready);
    CHECK(alarm.get() == "low on memory");
    CHECK(drain(queue) == texts{"before"});

    broker.unblock();
    CHECK(held.wait().empty());
    CHECK(all_clear.wait_for(30s) == std::future_status::ready);
    CHECK(drain(queue) == texts{"during"});
}

TEST_CASE_FIXTURE(site, "a dropped connection requeues its deliveries") {
    const auto queue = new_queue();
    fill(queue, {"a"});
    const auto consumer = client.open_consumer(queue);
    const auto first = take(consumer);
    broker.drop_connections();
    const auto second = take(consumer);
    CHECK(second.redelivered());
    CHECK(consumer.ack(first) == settle_result::stale);
    CHECK(consumer.ack(second) == settle_result::sent);
}

TEST_CASE_FIXTURE(site, "a restart keeps what is durable and persistent") {
    const auto classic = new_queue();
    const auto quorum = new_queue({{"x-queue-type", "quorum"}});
    for (const auto& queue : {classic, quorum}) {
        fill(queue, {"transient"}, {.delivery_mode = delivery_mode::transient});
        fill(queue, {"persistent"});
    }
    auto options = broker.options();
    options.recovery.reconnect_for = 0ms; // so it declares nothing again
    const blocking::client witness{options};
    witness.request(spec::queue::bind{classic, "amq.direct", classic});
    const std::string exclusive{witness.request(spec::queue::declare{.exclusive = true})->queue};
    const auto lost = witness.open_consumer(exclusive);
    const auto recovering = client.open_consumer(quorum, {.prefetch_count = 2});
    take(recovering);
    take(recovering);

    broker.restart();
    CHECK(thrown_by([&] { return take(lost); }).code() == reply_code::connection_forced);
    CHECK(take(recovering).body() == "transient");
    CHECK(take(recovering).body() == "persistent");
    CHECK(publisher.publish({"amq.direct", classic}, {}, "bound").confirmed());
    CHECK(drain(classic) == texts{"persistent", "bound"});
    CHECK(vanishes(exclusive));
}

TEST_SUITE_END();

} // namespace
} // namespace taskwire::test
