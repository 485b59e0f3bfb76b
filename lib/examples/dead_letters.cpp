// Rejects a message, and prints the history that the broker gives it: dead_letters [URL]
#include <iostream>

#include <taskwire/taskwire.hpp>

asio::awaitable<int> inquire(std::string url) {
    using declare = taskwire::spec::queue::declare;
    const auto options = taskwire::client_options::from_uri(url);
    auto client = co_await taskwire::client::open(co_await asio::this_coro::executor, options);
    auto dead = co_await client.request(declare{.exclusive = true});
    auto work = co_await client.request(declare{
        .exclusive = true,
        .arguments = {{"x-dead-letter-exchange", ""}, {"x-dead-letter-routing-key", dead->queue}}});
    auto publisher = co_await client.open_publisher();
    co_await publisher.publish({.routing_key = work->queue}, {}, "task");
    auto worker = co_await client.open_consumer(work->queue);
    const auto task = co_await worker.next();
    co_await worker.reject(task, false);

    auto letters = co_await client.open_consumer(dead->queue, {.no_ack = true});
    const auto letter = co_await letters.next();
    const auto header = letter.headers().find("x-death");
    const auto deaths = header ? header->as_array() : std::nullopt;
    if (!deaths)
        co_return 1;
    for (const auto death : *deaths)
        for (const auto [name, value] : death.as_table().value_or(taskwire::table_view{}))
            if (const auto text = value.as_string())
                std::cout << name << ": " << *text << '\n';
    co_return 0;
}

int main(int argc, char** argv) {
    asio::io_context io;
    auto done = asio::co_spawn(io, inquire(argc > 1 ? argv[1] : "amqp://"), asio::use_future);
    io.run();
    return done.get();
}
