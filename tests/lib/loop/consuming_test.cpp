#include "scripted_loop.hpp"

namespace taskwire::test {

TEST_CASE_FIXTURE(scripted_loop, "any thread can settle, and needs no dispatch for it") {
    connect();
    consume();
    accept_consumer();
    deliver(1, 5);
    expect_trace({"1", "2", "3", "4", "5"});
    aside([&] { client->ack(deliveries[4]); }).get();
    CHECK(broker.expect<basic::ack>()->delivery_tag == 5);
    client->ack(deliveries[4]); // a second time is ignored
    client->nack(deliveries[3], true);
    CHECK(broker.expect<basic::nack>()->requeue);
    client->reject(deliveries[2], false);
    CHECK_FALSE(broker.expect<basic::reject>()->requeue);
    client->ack_up_to(deliveries[1]);
    CHECK(*broker.expect<basic::ack>().method == basic::ack{2, true});
}

TEST_CASE_FIXTURE(scripted_loop, "a cancelled consumer keeps its channel until all is settled") {
    connect();
    client->cancel(consume());
    accept_consumer();
    deliver(1, 1);
    answer<basic::cancel>(basic::cancel_ok{"c"});
    expect_trace({"1", "ended"});
    client->ack(deliveries[0]);
    broker.expect<basic::ack>();
    CHECK(broker.expect<spec::channel::close>().channel == consumer_channel);
}

TEST_CASE_FIXTURE(scripted_loop, "a stream may deliver before its consume-ok") {
    connect();
    consume();
    const auto channel = broker.open_channel();
    answer<basic::qos>(basic::qos_ok{});
    broker.expect<basic::consume>();
    const table headers{{"x-stream-offset", 0}};
    broker.send_message(channel, basic::deliver{"c", 1}, {.headers = headers}, "early");
    broker.send(channel, basic::consume_ok{"c"});
    expect_trace({"early"});
}

TEST_CASE_FIXTURE(scripted_loop, "a consumer that the broker cancels ends with that reason") {
    connect();
    consume();
    accept_consumer();
    broker.send(consumer_channel, basic::cancel{"c"});
    expect_trace({"ended consumer_cancelled"});
}

TEST_CASE_FIXTURE(scripted_loop, "a stalled loop gets no delivery that the broker has taken back") {
    connect();
    bool no_ack = false;
    SUBCASE("with acknowledgements") {}
    SUBCASE("with no_ack, which the broker does not take back") {
        no_ack = true;
    }
    consume({.prefetch_count = 9, .no_ack = no_ack});
    accept_consumer();
    deliver(1, 2);
    broker.hang_up();
    accept();
    accept_consumer();
    deliver(1, 1);
    broker.send(consumer_channel, basic::cancel{"c"});
    expect_trace(no_ack ? trace_lines{"1", "2", "1", "ended consumer_cancelled"}
                        : trace_lines{"1", "ended consumer_cancelled"});
}

TEST_CASE_FIXTURE(scripted_loop,
                  "the limit on buffered deliveries holds while the loop is stalled") {
    connect();
    SUBCASE("by number") {
        consume({.prefetch_count = 0, .delivery_count_max = 500});
    }
    SUBCASE("by size") {
        consume({.prefetch_count = 0, .delivery_bytes_max = 1'000});
    }
    accept_consumer();
    for (std::uint64_t tag = 1; tag <= 500 + 128 + 1; ++tag)
        deliver(tag, tag);
    answer<spec::channel::close>(spec::channel::close_ok{});
    run_until([&] { return !trace.empty() && trace.back().starts_with("ended"); });
    CHECK(trace.back() == "ended channel_closed");
}

TEST_CASE_FIXTURE(scripted_loop, "with stop_reading, a stalled loop loses no delivery") {
    connect();
    consume({.no_ack = true, .delivery_count_max = 5, .on_overflow = on_overflow::stop_reading});
    accept_consumer();
    trace_lines bodies;
    for (std::uint64_t tag = 1; tag <= 300; ++tag) {
        deliver(tag, tag);
        bodies.push_back(std::to_string(tag));
    }
    expect_trace(bodies);
}

} // namespace taskwire::test
