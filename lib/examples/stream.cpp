// Prints the stream "events", from where its last run has ended: stream [URL]
// After a restart of the broker the client goes on by itself.
#include <filesystem>
#include <fstream>
#include <iostream>

#include <taskwire/taskwire.hpp>

asio::awaitable<int> follow(std::string url) {
    const auto options = taskwire::client_options::from_uri(url);
    auto client = co_await taskwire::client::open(co_await asio::this_coro::executor, options);
    co_await client.request(taskwire::spec::queue::declare{
        .queue = "events", .arguments = {{"x-queue-type", "stream"}}});

    std::int64_t next = 0;
    std::ifstream{"events.offset"} >> next;
    auto events = co_await client.open_consumer(
        "events", {.prefetch_count = 100, .arguments = {{"x-stream-offset", next}}});
    co_await events.run([](const taskwire::delivery& event) {
        std::cout << event.body() << '\n' << std::flush;
        std::ofstream{"events.offset.new"} << event.stream_offset().value_or(0) + 1;
        std::filesystem::rename("events.offset.new", "events.offset");
    });
    co_return 0;
}

int main(int argc, char** argv) {
    asio::io_context io;
    auto done = asio::co_spawn(io, follow(argc > 1 ? argv[1] : "amqp://"), asio::use_future);
    io.run();
    return done.get();
}
