// A server and its caller: rpc [URL]
#include <iostream>

#include <taskwire/taskwire.hpp>

std::string square(const taskwire::delivery& request) {
    const long long number = std::stoi(std::string{request.body()});
    return std::to_string(number * number);
}

asio::awaitable<int> ask(std::string url) {
    const auto options = taskwire::client_options::from_uri(url);
    auto client = co_await taskwire::client::open(co_await asio::this_coro::executor, options);
    auto queue = co_await client.request(taskwire::spec::queue::declare{.exclusive = true});
    auto server = co_await client.open_consumer(queue->queue);
    server.run(square, {.on_throw = taskwire::on_throw::reject}, asio::detached);

    auto calls = co_await taskwire::rpc_client::open(client);
    for (const char* number : {"12", "twelve"}) {
        try {
            const auto reply = co_await calls.call({.routing_key = queue->queue}, {}, number);
            std::cout << reply.body() << '\n';
        } catch (const taskwire::error& why) {
            std::cout << why.what() << '\n';
        }
    }
    co_await server.drain();
    co_return 0;
}

int main(int argc, char** argv) {
    asio::io_context io;
    auto done = asio::co_spawn(io, ask(argc > 1 ? argv[1] : "amqp://"), asio::use_future);
    io.run();
    return done.get();
}
