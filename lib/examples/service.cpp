// Handles four orders at a time, and finishes them when it is told to end: service [URL]
#include <csignal>
#include <iostream>

#include <asio/signal_set.hpp>
#include <asio/steady_timer.hpp>
#include <taskwire/taskwire.hpp>

asio::awaitable<void> handle(const taskwire::delivery& order) {
    std::cout << "begun " << order.body() << '\n' << std::flush;
    asio::steady_timer work{co_await asio::this_coro::executor, std::chrono::seconds{1}};
    co_await work.async_wait(asio::use_awaitable);
    std::cout << "done " << order.body() << '\n' << std::flush;
}

asio::awaitable<int> serve(std::string url) {
    const auto options = taskwire::client_options::from_uri(url);
    auto client = co_await taskwire::client::open(co_await asio::this_coro::executor, options);
    co_await client.request(taskwire::spec::queue::declare{.queue = "orders"});
    auto orders = co_await client.open_consumer(
        "orders", {.prefetch_count = 4, .on_cancel = taskwire::on_cancel::consume_again});

    asio::signal_set stop{client.get_executor(), SIGINT, SIGTERM};
    stop.async_wait([orders](std::error_code, int) { orders.drain(asio::detached); });
    co_await orders.run(handle, {.concurrency = 4});
    co_return 0;
}

int main(int argc, char** argv) {
    asio::io_context io;
    auto done = asio::co_spawn(io, serve(argc > 1 ? argv[1] : "amqp://"), asio::use_future);
    io.run();
    return done.get();
}
