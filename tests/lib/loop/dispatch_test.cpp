#if !defined(_WIN32)
#include <poll.h>
#endif

#include <set>
#include <thread>

#include <taskwire/detail/loop/dispatch_queue.hpp>
#include <taskwire/dial.hpp>

#include "scripted_loop.hpp"

/// When callbacks run, and on which thread.
namespace taskwire::test {

TEST_CASE_FIXTURE(scripted_loop, "one dispatch is bounded, and the loop is woken for the rest") {
    SUBCASE("by count") {
        loop.dispatch_count_max = 1;
    }
    SUBCASE("by time") {
        loop.dispatch_time_max = 0ms;
    }
    connect();
    consume();
    accept_consumer();
    deliver(1, 3);
    for (std::size_t count = 1; count <= 3; ++count) {
        await_wake();
        CHECK(client->dispatch());
        CHECK(trace.size() == count);
    }
}

TEST_CASE_FIXTURE(scripted_loop, "callbacks do not nest, and an exception loses no other one") {
    connect();
    client->consume("q", {.prefetch_count = 9}, [&](const delivery& message) {
        CHECK_FALSE(client->dispatch());
        if (message.body() == "1")
            throw std::runtime_error{"first"};
        trace.emplace_back(message.body());
    });
    accept_consumer();
    deliver(1, 2);
    await_wake();
    CHECK_THROWS_WITH(client->dispatch(), "first");
    CHECK(trace.empty());
    run_until([&] { return trace.size() >= 2; });
    std::ranges::sort(trace); // the report of the unsettled delivery may come first
    expect_trace({"2", "error handler_failed"});
}

#if !defined(_WIN32)
TEST_CASE_FIXTURE(scripted_loop, "the descriptor is readable only while there is work") {
    connect();
    client->request(spec::queue::purge{"q"}, tracer("purged"));
    broker.open_channel();
    pollfd watched{client->descriptor(), POLLIN, 0};
    CHECK(::poll(&watched, 1, 0) == 0);
    answer<spec::queue::purge>(spec::queue::purge_ok{});
    CHECK(::poll(&watched, 1, 20'000) == 1);
    CHECK_FALSE(client->dispatch());
    CHECK(trace == trace_lines{"purged"});
    CHECK(::poll(&watched, 1, 0) == 0);
}
#endif

TEST_CASE_FIXTURE(scripted_loop, "every callback of the options runs on the loop's thread") {
    std::set<std::string> called;
    const auto note = [&called, loop_thread = std::this_thread::get_id()](const char* name) {
        CHECK(std::this_thread::get_id() == loop_thread);
        called.insert(name);
    };
    options.on_event = [&](auto&&...) { note("event"); };
    options.connect.on_log = [&](auto&&...) { note("log"); };
    options.connect.on_blocked = [&](auto&&...) { note("blocked"); };
    options.connect.on_connected = [&](auto&&...) { note("connected"); };
    options.connect.credentials_provider = [&](proto::credentials&) {
        note("credentials");
        return std::error_code{};
    };
    options.connect.dial = [&](const dial_attempt& attempt) {
        note("dial");
        const auto socket = std::make_shared<asio::ip::tcp::socket>(attempt.get_executor());
        socket->async_connect({asio::ip::address_v4::loopback(), listener.port()},
                              [&, socket, attempt](std::error_code) {
                                  note("dial handler");
                                  attempt.connected(socket);
                              });
    };
    start();
    run_until([&] { return called.contains("credentials"); });
    accept(); // the stream works while the loop is stalled
    broker.send(0, spec::connection::blocked{"memory"});
    broker.hang_up();
    run_until([&] { return called.contains("event"); });
    CHECK(called.size() == 7);
}

TEST_CASE("a stalled loop keeps the newest notifications, and every other job") {
    detail::dispatch_queue queue{{}};
    std::vector<int> numbers;
    queue.post([&] { numbers.push_back(0); });
    for (int number = 1; number <= 10'002; ++number)
        queue.post_notification([&, number] { numbers.push_back(number); });
    queue.run(20'000, 1h);
    REQUIRE(numbers.size() == 10'001);
    CHECK(numbers[0] == 0);
    CHECK(numbers[1] == 3);
}

} // namespace taskwire::test
