// Publishes by topic, and subscribes to some: topics [URL]
#include <iostream>

#include <taskwire/taskwire.hpp>

asio::awaitable<int> subscribe(std::string url) {
    namespace spec = taskwire::spec;
    const auto options = taskwire::client_options::from_uri(url);
    auto client = co_await taskwire::client::open(co_await asio::this_coro::executor, options);
    auto mine = co_await client.request(spec::queue::declare{.exclusive = true});
    for (const char* pattern : {"*.error", "disk.#"})
        co_await client.request(spec::queue::bind{
            .queue = mine->queue, .exchange = "amq.topic", .routing_key = pattern});
    auto subscriber = co_await client.open_consumer(mine->queue, {.no_ack = true});

    auto publisher = co_await client.open_publisher();
    for (const char* topic : {"net.info", "net.error", "cpu.info", "disk.sda.info"})
        co_await publisher.publish(
            {.exchange = "amq.topic", .routing_key = topic, .mandatory = false}, {}, "news");

    for (int i = 0; i < 2; ++i) {
        const auto message = co_await subscriber.next();
        std::cout << message.routing_key() << ": " << message.body() << '\n';
    }
    co_return 0;
}

int main(int argc, char** argv) {
    asio::io_context io;
    auto done = asio::co_spawn(io, subscribe(argc > 1 ? argv[1] : "amqp://"), asio::use_future);
    io.run();
    return done.get();
}
