#include <doctest/doctest.h>

#include <taskwire/client.hpp>

#include "broker.hpp"

using namespace taskwire;
using namespace taskwire::test;

/// Up to RabbitMQ 4.2 a late acknowledgement closes the channel; from 4.3 on, with a quorum queue,
/// it ends the consumer, which keeps its place until it is cancelled.
TEST_SUITE("client") {
    TEST_CASE("a late acknowledgement is stale, and the task comes again") {
        const private_broker node;
        node.control("eval 'application:set_env(rabbit, consumer_timeout, 1000),"
                     " application:set_env(rabbit, channel_tick_interval, 200).'");
        client_thread runner;
        client_options options;
        options.connect = node.options();
        const auto near = take(client::open(runner.executor(), options, use_future));
        const table kind{{"x-queue-type", "quorum"}, {"x-single-active-consumer", true}};
        take(
            near.request(spec::queue::declare{.queue = "tasks", .durable = true, .arguments = kind},
                         use_future));
        const auto to = take(near.open_publisher({}, use_future));
        CHECK(take(to.publish({.routing_key = "tasks"}, {}, "task", use_future)).confirmed());
        consumer_options how;
        how.on_cancel = on_cancel::consume_again;
        const table timeout{{"x-consumer-timeout", 10'000}}; // ms; in effect from 4.3 on
        how.arguments = timeout;
        const auto from = take(near.open_consumer("tasks", how, use_future));
        const auto late = take(from.next(use_future));
        const auto began = std::chrono::steady_clock::now();
        const auto again = take(from.next(use_future));
        // After the timeout the only active consumer is soon served again.
        CHECK(std::chrono::steady_clock::now() - began < 10s + 5s);
        CHECK(again.body() == "task");
        CHECK(again.redelivered());
        CHECK(take(from.ack(late, use_future)) == settle_result::stale);
        CHECK(take(from.ack(again, use_future)) == settle_result::sent);
        take(near.close(use_future));
    }
}
