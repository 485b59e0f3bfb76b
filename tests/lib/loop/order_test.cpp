#include "scripted_loop.hpp"

/// Calls that are made without waiting for the connection or for each other.
namespace taskwire::test {

TEST_CASE_FIXTURE(scripted_loop, "each call waits for the replies to earlier requests") {
    start();
    client->request(spec::queue::declare{.durable = false},
                    [&](const failure&, const auto& reply) { trace.emplace_back(reply->queue); });
    client->request(spec::queue::purge{"q"}, [&](const failure&, const auto& reply) {
        trace.push_back(std::to_string(reply->message_count));
    });
    consume();
    publish("first");
    CHECK(client->unconfirmed_count() == 1);
    accept();
    broker.open_channel();
    answer<spec::queue::declare>(spec::queue::declare_ok{"amq.gen-1"});
    answer<spec::queue::purge>(spec::queue::purge_ok{7});
    accept_consumer();
    accept_publisher();
    broker.send(broker.expect_message().channel, basic::ack{1});
    expect_trace({"amq.gen-1", "7", "confirmed"});
    CHECK(client->unconfirmed_count() == 0);

    // An open publisher waits too, or the message could arrive before its binding.
    client->request(spec::queue::bind{.queue = "q", .exchange = "e"});
    client->request(spec::queue::bind{.queue = "q", .exchange = "f"});
    publish("second");
    answer<spec::queue::bind>(spec::queue::bind_ok{});
    answer<spec::queue::bind>(spec::queue::bind_ok{});
    CHECK(broker.expect_message().body == "second");
}

TEST_CASE_FIXTURE(scripted_loop, "a loss repeats an interrupted declaration, but not a purge") {
    connect();
    client->request(spec::queue::purge{"q"}, tracer("purged"));
    client->request(spec::queue::declare{.queue = "q", .durable = false}, tracer("declared"));
    const auto interrupt = [&] {
        broker.open_channel();
        broker.next_frame();
        broker.send(0, spec::connection::close{320, "CONNECTION_FORCED"});
        accept();
    };
    interrupt();
    SUBCASE("once") {
        interrupt();
        broker.open_channel();
        answer<spec::queue::declare>(spec::queue::declare_ok{"q"});
        expect_trace({"purged 320", "declared"});
    }
    SUBCASE("on every connection") {
        for (int count = 0; count < 5; ++count)
            interrupt();
        expect_trace({"purged 320", "declared 320"});
    }
}

TEST_CASE_FIXTURE(scripted_loop, "a declaration and a consumer outlast an alarm") {
    options.connect.protocol.request_timeout = 2s;
    options.connect.on_blocked = [&](bool, std::string_view reason) { trace.emplace_back(reason); };
    connect();
    broker.send(0, spec::connection::blocked{"memory"});
    expect_trace({"memory"});
    const auto stall = [&] {
        broker.expect<spec::channel::open>(); // it times out
        broker.expect<spec::channel::close>();
    };
    SUBCASE("a declaration") {
        client->request(spec::queue::declare{.queue = "q", .durable = false}, tracer("declared"));
        stall();
        broker.open_channel();
        answer<spec::queue::declare>(spec::queue::declare_ok{"q"});
        expect_trace({"declared"});
    }
    SUBCASE("a consumer") {
        consume();
        stall();
        accept_consumer();
        deliver(1, 1);
        expect_trace({"1"});
    }
}

TEST_CASE_FIXTURE(scripted_loop, "a failure without a callback goes to on_error") {
    connect();
    client->request(spec::queue::purge{"q"});
    client->consume("q", {}, [](const delivery&) {});
    client->publish({}, {}, {});
    for (int count = 0; count < 2; ++count) {
        const auto channel = broker.open_channel();
        broker.next_frame();
        broker.send(channel, spec::channel::close{403, "ACCESS_REFUSED"});
        broker.expect<spec::channel::close_ok>();
    }
    accept_publisher();
    broker.send(broker.expect_message().channel, basic::nack{1});
    expect_trace({"error 403", "error 403", "error nacked"});
}

TEST_CASE_FIXTURE(scripted_loop, "what waits for the first connection has limits and deadlines") {
    loop.publisher.confirm_timeout = 1s;
    loop.publisher.on_loss = on_loss::report;
    options.request_wait = 1ms;
    SUBCASE("by count") {
        loop.publisher.waiting_count_max = 2;
    }
    SUBCASE("by size") {
        loop.publisher.waiting_bytes_max = 5;
    }
    start();
    client->request(spec::queue::declare{.durable = false}, tracer("declared"));
    expect_trace({"declared connection_lost"});
    for (int count = 0; count < 3; ++count)
        publish("xx");
    expect_trace({"refused window_full", "refused request_timed_out", "refused request_timed_out"});
    for (int count = 0; count < 2; ++count) // their room is free again
        publish("xx");
    expect_trace({"refused request_timed_out", "refused request_timed_out"});
}

TEST_CASE_FIXTURE(scripted_loop, "an unbind waits for earlier messages, and a cancel does not") {
    connect();
    const auto jobs = consume();
    publish("goodbye");
    client->request(spec::queue::unbind{.queue = "q", .exchange = "e"}, tracer("unbound"));
    accept_consumer();
    accept_publisher();
    const auto message = broker.expect_message();
    client->cancel(jobs);
    answer<basic::cancel>(basic::cancel_ok{"c"});
    expect_trace({"ended"});
    answer<spec::channel::close>(spec::channel::close_ok{});
    broker.send(message.channel, basic::ack{1});
    broker.open_channel();
    answer<spec::queue::unbind>(spec::queue::unbind_ok{});
    expect_trace({"confirmed", "unbound"});
}

TEST_CASE_FIXTURE(scripted_loop, "update_secret reports the broker's answer") {
    options.connect.on_connected = [this](const auto&) { trace.emplace_back("connected"); };
    connect();
    expect_trace({"connected"});
    client->update_secret("token", "expiry", tracer("updated"));
    CHECK(broker.expect<spec::connection::update_secret>()->new_secret == "token");
    broker.send(0, spec::connection::update_secret_ok{});
    expect_trace({"updated"});
}

TEST_CASE_FIXTURE(scripted_loop, "a message from basic.get can be settled") {
    connect();
    client->request(basic::get{.queue = "q"}, [&](const failure&, const got& result) {
        trace.emplace_back(result.message.body());
        client->ack(result.message);
    });
    broker.open_channel();
    broker.send_message(broker.expect<basic::get>().channel, basic::get_ok{1}, {}, "body");
    expect_trace({"body"});
    CHECK(broker.expect<basic::ack>()->delivery_tag == 1);
}

} // namespace taskwire::test
