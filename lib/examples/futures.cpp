// Four threads share a publisher, and wait with futures: futures [URL]
#include <array>
#include <future>
#include <iostream>

#include <asio/thread_pool.hpp>
#include <taskwire/taskwire.hpp>

int main(int argc, char** argv) {
    using asio::use_future;
    asio::thread_pool io{1};
    const auto options = taskwire::client_options::from_uri(argc > 1 ? argv[1] : "amqp://");
    auto client = taskwire::client::open(io.get_executor(), options, use_future).get();
    auto queue =
        client.request(taskwire::spec::queue::declare{.exclusive = true}, use_future).get();
    auto publisher = client.open_publisher({}, use_future).get();

    const auto publish_some = [&] {
        int confirmed = 0;
        for (int i = 0; i < 25; ++i) {
            auto outcome = publisher.publish({.routing_key = queue->queue}, {}, "task", use_future);
            confirmed += outcome.get().confirmed() ? 1 : 0;
        }
        return confirmed;
    };
    std::array<std::future<int>, 4> threads;
    for (auto& each : threads)
        each = std::async(std::launch::async, publish_some);
    for (auto& each : threads)
        std::cout << each.get() << " confirmed\n";
    client.close(use_future).get();
    io.join();
    return 0;
}
