#include <atomic>
#include <memory>
#include <stdexcept>

#include <taskwire/loop_client.hpp>
#include <taskwire/testing.hpp>

#include "../blocking/support.hpp"
#include "../patience.hpp"

/// A `loop_client` in a program without a loop.
namespace taskwire::test {

TEST_CASE("run starts before the broker, serves two queues, and ends with another thread's close") {
    testing::broker broker{patience};
    broker.declare_queue("orders");
    broker.declare_queue("refunds");
    broker.stop();
    loop_client client{broker.options(), {.publisher = {.on_loss = on_loss::publish_again}}};
    std::atomic<int> handled_count = 0;
    for (const auto* queue : {"orders", "refunds"})
        client.consume(queue, {}, [&, thread = std::this_thread::get_id()](const delivery& job) {
            CHECK(std::this_thread::get_id() == thread);
            client.ack(job);
            ++handled_count;
        });
    auto other_thread = aside([&] {
        for (const auto* queue : {"orders", "refunds"})
            client.publish({.routing_key = queue}, {}, "job");
        CHECK_FALSE(client.is_connected());
        broker.start();
        CHECK_NOTHROW(broker.wait_until([&] { return handled_count == 2; }));
        client.close();
    });
    client.run();
    CHECK(client.is_closed());
    CHECK(broker.is_drained("orders"));
    CHECK(broker.is_drained("refunds"));
    client.run(); // it stays closed
}

TEST_CASE("run_for returns after its time, even if callbacks never run out") {
    testing::broker broker;
    loop_client client{broker.options()};
    std::function<void(const counters&)> read_again = [&](const counters&) {
        client.read_counters(read_again);
    };
    SUBCASE("idle") {}
    SUBCASE("busy") {
        read_again({});
    }
    const auto start = std::chrono::steady_clock::now();
    client.run_for(30ms);
    CHECK(std::chrono::steady_clock::now() - start >= 30ms);
    client.run_for(0ms);
    client.run_for(-1h);
    CHECK_FALSE(client.is_closed());
}

TEST_CASE("run returns when the client gives up") {
    testing::broker broker;
    broker.stop();
    auto options = broker.options();
    options.recovery.start_for = 1ms;
    failure reason;
    loop_client client{options, {.on_closed = [&](const failure& fault) { reason = fault; }}};
    client.run();
    CHECK(reason);
}

TEST_CASE("a close makes one more attempt for the messages that wait for a connection") {
    testing::broker broker{patience};
    broker.declare_queue("orders");
    broker.stop();
    auto options = broker.options();
    options.recovery.pause_first = options.recovery.pause_max = 24h;
    options.seed = 1;
    bool is_pausing = false;
    options.on_event = [&](const any_client_event&) { is_pausing = true; };
    loop_client client{options};
    bool is_confirmed = false;
    client.publish({.routing_key = "orders"}, {}, "job",
                   [&](const publish_outcome& outcome) { is_confirmed = outcome.confirmed(); });
    while (!is_pausing)
        client.run_for(10ms);
    broker.start();
    client.close();
    client.run();
    CHECK(is_confirmed);
}

TEST_CASE("a callback can leave run by an exception, or by destroying the client") {
    testing::broker broker;
    auto client = std::make_unique<loop_client>(broker.options());
    client->read_counters([](const counters&) { throw std::domain_error{"thrown"}; });
    client->read_counters([&](const counters&) { client.reset(); });
    CHECK_THROWS_AS(client->run(), std::domain_error);
    client->run();
    CHECK(client == nullptr);
}

TEST_CASE("run refuses to start in a callback, or beside another run") {
    testing::broker broker{patience};
    loop_client client{broker.options()};
    std::atomic<bool> has_called_back = false;
    client.read_counters([&](const counters&) {
        CHECK(says(thrown_by([&] { client.run(); }), "not in a callback"));
        has_called_back = true;
    });
    SUBCASE("in dispatch") {
        broker.wait_until([&] { return !client.dispatch() && has_called_back; });
    }
    SUBCASE("in run") {
        auto running = aside([&] { client.run(); });
        CHECK_NOTHROW(broker.wait_until([&] { return has_called_back.load(); }));
        CHECK(says(thrown_by([&] { client.run_for(0ms); }), "one thread only"));
        client.close();
        running.get();
    }
}

} // namespace taskwire::test
