#include <doctest/doctest.h>

#include <set>

#include <asio/bind_executor.hpp>
#include <asio/redirect_error.hpp>
#include <asio/thread_pool.hpp>

#include "service.hpp"

/// What only the asynchronous `run_batches` has. The contract suite has the rest.
namespace taskwire::test {
namespace {

using batch_span = std::span<const delivery>;
using batch_function = std::function<void(batch_span)>;

constexpr batch_options full_batches_of_four{.size_max = 4,
                                             .wait_max = std::chrono::milliseconds::max()};

std::string bodies_of(batch_span batch) {
    std::string bodies;
    for (const auto& task : batch)
        bodies += task.body();
    return bodies;
}

TEST_SUITE("handler") {
    TEST_CASE("one frame acknowledges the batch of a coroutine") {
        constexpr std::uint64_t ack_size = 21;
        mailbox started;
        serving source;
        source.fill(4);
        const auto subscriber = source.consume(source.queue, {.prefetch_count = 4});
        asio::steady_timer gate{subscriber.get_executor(), never};
        const auto handler = [&](const batch_span& batch) -> asio::awaitable<void> {
            started.put("");
            std::error_code opened;
            co_await gate.async_wait(asio::redirect_error(asio::use_awaitable, opened));
            started.put(bodies_of(batch));
        };
        subscriber.run_batches(handler, full_batches_of_four, {}, use_future);
        started.next();
        const auto sent_count = [&] {
            return take(source.near.read_counters(use_future)).bytes_sent;
        };
        const auto sent_before = sent_count();
        asio::post(gate.get_executor(), [&] { gate.cancel(); });
        CHECK(started.next() == "0123");
        for (const auto deadline = detail::now() + patience; sent_count() == sent_before;)
            REQUIRE(detail::now() < deadline);
        CHECK(sent_count() - sent_before == ack_size);
        take(subscriber.drain(use_future));
        CHECK(source.count(source.queue) == 0);
    }

    TEST_CASE("concurrent handlers on a pool get whole batches of consecutive deliveries") {
        mailbox started;
        mailbox go_on;
        asio::thread_pool threads{2};
        serving source;
        const batch_function handler = [&](batch_span batch) {
            started.put(bodies_of(batch));
            go_on.next();
        };
        const auto subscriber = source.consume(source.queue);
        subscriber.run_batches(asio::bind_executor(threads, handler), full_batches_of_four,
                               {.concurrency = 2}, use_future);
        source.fill(8);
        CHECK(std::set{started.next(), started.next()} == std::set<std::string>{"0123", "4567"});
        go_on.put("");
        go_on.put("");
        take(subscriber.drain(use_future));
        CHECK(source.count(source.queue) == 0);
        threads.join();
    }

    TEST_CASE("a partial batch is dropped with its connection, and comes again") {
        mailbox started;
        lasting_queue tasks;
        tasks.fill(2);
        service worker;
        const auto subscriber = worker.consume(tasks.queue, {.prefetch_count = 4});
        const batch_function handler = [&](batch_span batch) {
            CHECK(batch.front().redelivered());
            started.put(bodies_of(batch));
        };
        const auto await_deliveries = [&](std::uint64_t count) {
            const auto deadline = detail::now() + patience;
            while (take(worker.near.read_counters(use_future)).delivered != count)
                REQUIRE(detail::now() < deadline);
        };
        auto running = subscriber.run_batches(handler, full_batches_of_four, {}, use_future);
        await_deliveries(2);
        worker.lose();
        await_deliveries(4);
        take(subscriber.drain(use_future));
        take(std::move(running));
        CHECK(started.next() == "01");
        CHECK(tasks.count(tasks.queue) == 0);
    }

    TEST_CASE("an io_context that is destroyed takes the loops along that wait for a batch") {
        const auto alive = std::make_shared<int>();
        lasting_queue tasks;
        tasks.fill(1);
        {
            asio::io_context io;
            const auto finish = [&](auto pending) {
                for (const auto end = detail::now() + patience;
                     !is_ready(pending) && detail::now() < end;)
                    io.run_one_for(1ms);
                return take(std::move(pending));
            };
            const auto opened =
                finish(connection::connect(io.get_executor(), shared_broker(), use_future));
            const auto subscriber = finish(consumer::open(opened, tasks.queue, {}, use_future));
            subscriber.run_batches([alive](batch_span) {}, full_batches_of_four, {},
                                   [alive](std::error_code) {});
            finish(subscriber.resume(use_future));
        }
        CHECK(alive.use_count() == 1);
    }
}

} // namespace
} // namespace taskwire::test
