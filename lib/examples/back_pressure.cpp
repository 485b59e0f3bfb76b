// Publishes with up to 100,000 messages in flight, and waits above that: back_pressure [URL]
#include <iostream>

#include <taskwire/taskwire.hpp>

asio::awaitable<int> flood(std::string url) {
    const auto options = taskwire::client_options::from_uri(url);
    auto client = co_await taskwire::client::open(co_await asio::this_coro::executor, options);
    auto queue = co_await client.request(taskwire::spec::queue::declare{.exclusive = true});
    auto publisher = co_await client.open_publisher({.unconfirmed_count_max = 100'000});

    const auto on_outcome = [](const taskwire::publish_outcome& outcome) {
        if (!outcome.confirmed())
            std::cerr << outcome.text() << '\n';
    };
    for (int i = 0; i < 110'000; ++i) {
        co_await publisher.ready(); // waits while the window or the socket is full
        publisher.publish({.routing_key = queue->queue}, {}, "task", on_outcome);
    }
    co_await publisher.drain();
    const auto counted = co_await client.read_counters();
    std::cout << counted.confirmed << " of " << counted.published << " confirmed\n";
    co_return counted.confirmed == counted.published ? 0 : 1;
}

int main(int argc, char** argv) {
    asio::io_context io;
    const taskwire::strand shared{io.get_executor()}; // on the client's strand calls run at once
    auto done = asio::co_spawn(shared, flood(argc > 1 ? argv[1] : "amqp://"), asio::use_future);
    io.run();
    return done.get();
}
