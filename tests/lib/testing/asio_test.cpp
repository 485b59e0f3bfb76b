// The asynchronous client on the test broker.
#include <asio/io_context.hpp>

#include <lib/testing/site.hpp>
#include <taskwire/taskwire.hpp>

namespace taskwire::test {
namespace {

TEST_SUITE_BEGIN("asio");

asio::awaitable<void> acknowledge_jobs(client_options options) {
    auto connected = co_await client::open(co_await asio::this_coro::executor, options);
    auto jobs = co_await connected.open_consumer("jobs");
    for (;;) {
        const auto job = co_await jobs.next();
        co_await jobs.ack(job);
    }
}

TEST_CASE("an asynchronous client passes a sweep on the thread of the test") {
    const auto result = testing::sweep([](testing::broker& broker) {
        broker.fill("jobs", {"a", "b"});
        broker.supervise([&] {
            asio::io_context io;
            asio::co_spawn(
                io, acknowledge_jobs(broker.options()),
                [](const std::exception_ptr& thrown) { std::rethrow_exception(thrown); });
            while (!broker.is_drained("jobs"))
                io.run_one();
        });
        return broker.stats("jobs").acknowledged == 2 && broker.stats("jobs").consumers == 0;
    });
    CHECK(result);
}

TEST_CASE("an io_context can be destroyed while another thread delivers to it") {
    testing::broker broker;
    broker.declare_queue("jobs");
    std::future<void> filling;
    {
        asio::io_context io;
        asio::co_spawn(io, acknowledge_jobs(broker.options()), asio::detached);
        while (broker.stats("jobs").consumers == 0)
            REQUIRE(io.run_one_for(30s) == 1);
        io.poll();
        filling = aside([&] { broker.fill("jobs", {"a"}); });
    }
    filling.get();
    CHECK(broker.bodies("jobs") == texts{"a"});
}

TEST_SUITE_END();

} // namespace
} // namespace taskwire::test
