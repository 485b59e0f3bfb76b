#if !defined(_WIN32)
#include <sys/wait.h>
#include <unistd.h>

#include "../blocking/captured_stderr.hpp"
#endif

#include <cstdio>
#include <thread>

#include "scripted_loop.hpp"

namespace taskwire::test {

TEST_CASE_FIXTURE(scripted_loop, "close stops deliveries, and lets the last confirm settle one") {
    loop.drain_timeout = options.connect.protocol.close_timeout = 1h;
    options.connect.flush_timeout = 1h;
    connect();
    publish("opens the channel");
    accept_publisher();
    broker.send(broker.expect_message().channel, basic::ack{1});
    expect_trace({"confirmed"});
    client->consume("q", {.prefetch_count = 9}, [&](delivery message) {
        trace.emplace_back(message.body());
        client->publish({}, {}, "copy", [&, message = std::move(message)](const publish_outcome&) {
            client->ack(message);
            trace.emplace_back("settled");
        });
        client->close();
        publish("too late");
    });
    accept_consumer();
    deliver(1, 2);
    expect_trace({"1", "refused connection_closed"});
    const auto copy = broker.expect_message();
    answer<basic::cancel>(basic::cancel_ok{"c"});
    broker.send(copy.channel, basic::ack{2});
    auto goodbye = aside([&] {
        CHECK(broker.expect<basic::ack>()->delivery_tag == 1);
        broker.expect_goodbye();
    });
    expect_trace({"settled", "closed"});
    goodbye.get();
    CHECK(client->is_closed());
}

TEST_CASE_FIXTURE(scripted_loop, "close is bounded with publish_again, and reports each outcome") {
    loop.publisher.on_loss = on_loss::publish_again;
    options.connect.flush_timeout = 10ms;
    start();
    publish("body");
    const auto send = [&] {
        accept();
        accept_publisher();
        broker.expect_message();
    };
    std::string outcome = "unknown connection_closed";
    SUBCASE("before the first connection") {
        outcome = "refused connection_closed";
    }
    SUBCASE("while the broker is silent") {
        send();
    }
    SUBCASE("during an outage") {
        send();
        broker.hang_up();
        broker = listener.accept();
    }
    client->close();
    expect_trace({outcome, "closed messages_unconfirmed"});
}

TEST_CASE_FIXTURE(scripted_loop, "without messages, close does not wait for the end of an outage") {
    loop.drain_timeout = 1h;
    connect();
    broker.hang_up();
    broker = listener.accept();
    client->request(spec::queue::declare{.durable = false}, tracer("declared"));
    consume();
    client->close();
    expect_trace({"declared connection_closed", "ended", "closed"});
}

TEST_CASE_FIXTURE(scripted_loop, "a client that gives up fails its calls, and then says why") {
    start();
    client->request(spec::queue::declare{.durable = false}, tracer("declared"));
    consume();
    publish("body");
    broker = listener.accept();
    broker.expect_header();
    broker.send_start(true, "UNKNOWN");
    expect_trace({"declared no_common_mechanism", "ended connection_closed",
                  "refused connection_closed", "closed no_common_mechanism"});
    publish("later");
    expect_trace({"refused connection_closed"});
}

TEST_CASE_FIXTURE(scripted_loop, "a callback can destroy the client; its acknowledgement is sent") {
    connect();
    const std::string label(100, 'x');
    client->consume("q", {.prefetch_count = 9}, [&, label](const delivery& message) {
        client->ack(message);
        client.reset();
        trace.push_back(label); // the running callback is still alive
    });
    accept_consumer();
    deliver(1, 3);
    expect_trace({label});
    CHECK(broker.expect<basic::ack>()->delivery_tag == 1);
}

TEST_CASE_FIXTURE(scripted_loop, "the destructor destroys callbacks uncalled, on its own thread") {
    std::thread::id destroying_thread;
    loop.publisher.on_loss = on_loss::publish_again;
    loop.drain_timeout = options.connect.protocol.close_timeout = 1h;
    {
        const std::shared_ptr<void> capture{
            nullptr, [&](void*) { destroying_thread = std::this_thread::get_id(); }};
        const auto unwanted = [capture](auto&&...) { FAIL_CHECK("a callback has run"); };
        options.connect.on_log = unwanted;
        connect();
        options = {};
        client->publish({}, {}, "body", unwanted);
        accept_publisher();
        client->consume("q", {}, unwanted, unwanted);
        client->request(spec::queue::declare{.durable = false}, unwanted);
    }
    SUBCASE("without close") {}
    SUBCASE("after close") {
        client->close();
    }
    client.reset(); // it returns although the broker answers nothing
    CHECK(destroying_thread == std::this_thread::get_id());
}

TEST_CASE_FIXTURE(scripted_loop, "the destructor ends the wait for a commit in time to close") {
    constexpr std::uint16_t burst_size = 40;
    options.connect.protocol.close_timeout = 1h;
    connect();
    const auto consumer = consume({.prefetch_count = burst_size});
    accept_consumer();
    deliver(1, burst_size);
    client->cancel(consumer);
    answer<basic::cancel>(basic::cancel_ok{"c"});
    run_until([&] { return !trace.empty() && trace.back() == "ended"; });
    for (const auto& message : deliveries)
        client->reject(message, false);
    client.reset();
    CHECK(has_closed_a_channel(broker));
}

#if !defined(_WIN32)

TEST_CASE_FIXTURE(scripted_loop, "the destructor reports the messages that were not confirmed") {
    const captured_stderr output;
    connect();
    publish("confirmed");
    publish("not confirmed");
    accept_publisher();
    broker.send(broker.expect_message().channel, basic::ack{1});
    await_wake();
    client.reset();
    CHECK(output.text().find("unconfirmed messages (1)") != std::string::npos);
}

TEST_CASE_FIXTURE(scripted_loop, "std::exit in a callback sends the last acknowledgement") {
    static_cast<void>(std::fflush(nullptr));
    const pid_t child = ::fork();
    if (child == 0) {
        ::alarm(15);
        start();
        client->consume("q", {}, [&](const delivery& message) {
            client->ack(message);
            std::exit(0);
        });
        run_until([] { return false; });
    }
    accept();
    accept_consumer();
    deliver(1, 1);
    CHECK(broker.expect<basic::ack>()->delivery_tag == 1);
    int status = -1;
    ::waitpid(child, &status, 0);
    CHECK(status == 0);
}

TEST_CASE_FIXTURE(scripted_loop, "std::exit waits for the last confirm") {
    options.connect.flush_timeout = 1h;
    static_cast<void>(std::fflush(nullptr));
    const pid_t child = ::fork();
    if (child == 0) {
        ::alarm(15);
        start();
        publish("last");
        std::exit(0);
    }
    accept();
    accept_publisher();
    const auto channel = broker.expect_message().channel;
    CHECK_FALSE(broker.is_left_within(1'500ms));
    broker.send(channel, basic::ack{1});
    int status = -1;
    ::waitpid(child, &status, 0);
    CHECK(status == 0);
}

TEST_CASE_FIXTURE(scripted_loop, "in a forked child the client throws, and can be destroyed") {
    connect();
    const pid_t child = ::fork();
    if (child == 0) {
        ::alarm(15);
        const bool is_refused = says(thrown_by([&] { client->close(); }), "fork");
        client.reset();
        ::_exit(is_refused ? 0 : 1);
    }
    int status = -1;
    ::waitpid(child, &status, 0);
    CHECK(status == 0);
    consume();
    accept_consumer();
}

#endif

} // namespace taskwire::test
