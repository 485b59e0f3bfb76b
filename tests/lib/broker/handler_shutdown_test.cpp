#include <doctest/doctest.h>

#include <atomic>
#include <set>

#include <asio/bind_executor.hpp>
#include <asio/redirect_error.hpp>
#include <asio/thread_pool.hpp>

#include "service.hpp"

/// `consumer::run` in a program that shuts down.
namespace taskwire::test {
namespace {

response reply_fine(const delivery& /*request*/) {
    return response{"fine"};
}

TEST_SUITE("handler") {
    TEST_CASE("no handler starts for deliveries that a loss during the drain has taken back") {
        mailbox started;
        std::atomic<int> count = 0;
        lasting_queue tasks;
        tasks.fill(3);
        service worker{slow()};
        asio::steady_timer gate{worker.near.get_executor(), never};
        const delivery_coroutine handler = [&](const delivery&) -> asio::awaitable<void> {
            ++count;
            started.put("");
            std::error_code opened;
            co_await gate.async_wait(asio::redirect_error(asio::use_awaitable, opened));
        };
        const auto subscriber = worker.consume(tasks.queue, {.prefetch_count = 3});
        auto running = subscriber.run(handler, {}, use_future);
        started.next();
        auto draining = subscriber.drain(use_future);
        synchronise(subscriber, tasks.queue);
        worker.lose();
        asio::post(gate.get_executor(), [&] { gate.expires_after(0s); });
        CHECK_NOTHROW(take(std::move(draining)));
        CHECK_NOTHROW(take(std::move(running)));
        CHECK(count == 1);
    }

    TEST_CASE("a drain during an outage is no error") {
        const lasting_queue tasks;
        service worker{slow()};
        const auto subscriber = worker.consume(tasks.queue);
        auto running = subscriber.run(reply_fine, {}, use_future);
        worker.lose();
        CHECK_NOTHROW(take(subscriber.drain(use_future)));
        CHECK_NOTHROW(take(std::move(running)));
    }

    TEST_CASE("a loss during close is no error") {
        const lasting_queue tasks;
        service worker{slow()};
        const auto subscriber = worker.consume(tasks.queue);
        auto running = subscriber.run(reply_fine, {}, use_future);
        asio::post(worker.near.get_executor(), [&] {
            // RabbitMQ closes the connection for a prefetch size.
            subscriber.request(spec::basic::qos{.prefetch_size = 1}, use_future);
            subscriber.close(use_future);
        });
        worker.seen.lost();
        CHECK_NOTHROW(take(std::move(running)));
    }

    TEST_CASE("a handler may wait for the drain, and its message is acknowledged") {
        asio::thread_pool threads{1};
        serving source;
        source.fill(1);
        const auto subscriber = source.consume(source.queue);
        const delivery_coroutine awaits = [&](const delivery&) -> asio::awaitable<void> {
            // This call makes the coroutine suspend once before it waits for the drain.
            co_await subscriber.resume();
            co_await subscriber.drain();
        };
        const delivery_function blocks = [&](const delivery&) {
            subscriber.drain(use_future).get();
        };
        const run_options options{.drain_timeout = 10s};
        std::future<void> running;
        SUBCASE("a coroutine on the strand") {
            running = subscriber.run(awaits, options, use_future);
        }
        SUBCASE("a coroutine on another thread") {
            running = subscriber.run(asio::bind_executor(threads, awaits), options, use_future);
        }
        SUBCASE("a function on another thread") {
            running = subscriber.run(asio::bind_executor(threads, blocks), options, use_future);
        }
        CHECK_NOTHROW(take(std::move(running)));
        CHECK(source.count(source.queue) == 0);
    }

    TEST_CASE("calls that wait for a thread do not start once their channel is closed") {
        mailbox started;
        mailbox go_on;
        std::atomic<int> count = 0;
        asio::thread_pool threads{1};
        serving source;
        source.fill(3);
        const delivery_function blocks = [&](const delivery&) {
            if (++count > 1)
                return;
            started.put("");
            go_on.next();
        };
        const auto subscriber = source.consume(source.queue, {.prefetch_count = 3});
        auto running = subscriber.run(asio::bind_executor(threads, blocks),
                                      {.concurrency = 3, .drain_timeout = 20ms}, use_future);
        started.next();
        synchronise(subscriber, source.queue);
        SUBCASE("by the drain's timeout") {
            CHECK(failure_of(subscriber.drain(use_future)).code() == errc::drain_timed_out);
        }
        SUBCASE("by close") {
            take(subscriber.close(use_future));
        }
        go_on.put("");
        running.wait();
        threads.join();
        CHECK(count == 1);
    }

    TEST_CASE("a drain can return the deliveries whose handlers have not started") {
        mailbox started;
        mailbox go_on;
        asio::thread_pool threads{1};
        serving source;
        source.fill(4);
        const delivery_function blocks = [&](const delivery& task) {
            started.put(task.body());
            go_on.next();
        };
        const auto subscriber = source.consume(source.queue, {.prefetch_count = 4});
        subscriber.run(asio::bind_executor(threads, blocks),
                       {.concurrency = 2, .on_drain = on_drain::finish_started}, use_future);
        // "1" waits for the only thread, and the other deliveries wait for the concurrency limit.
        CHECK(started.next() == "0");
        auto draining = subscriber.drain(use_future);
        const auto other = source.consume(source.queue, {.no_ack = true});
        std::set<std::string> returned;
        for (int i = 0; i < 3; ++i)
            returned.emplace(take(other.next(use_future)).body());
        CHECK(returned == std::set<std::string>{"1", "2", "3"});
        CHECK(!is_ready(draining));
        go_on.put("");
        take(std::move(draining));
        synchronise(other, source.queue);
        CHECK(!take(other.next_within(0s, use_future)));
    }

    TEST_CASE("run ends with its consumer, also while a failed delivery waits for its requeue") {
        mailbox failed;
        lasting_queue tasks;
        tasks.fill(1);
        SUBCASE("in the pause") {}
        SUBCASE("deferred") {
            const auto first = tasks.consume(tasks.queue);
            take(first.next(use_future));
            take(first.close(use_future));
        }
        const delivery_function fails = [&](const delivery&) {
            failed.put("");
            throw std::runtime_error{"the database is down"};
        };
        for (const bool closes_client : {true, false}) {
            service worker;
            const auto subscriber = worker.consume(tasks.queue);
            auto running = subscriber.run(fails, {.requeue_pause = 1h}, use_future);
            failed.next();
            take(closes_client ? worker.near.close(use_future) : subscriber.cancel(use_future));
            CHECK_NOTHROW(take(std::move(running)));
        }
    }

    TEST_CASE("an io_context may be destroyed while a handler runs on another thread") {
        std::promise<void> started;
        mailbox go_on;
        const auto alive = std::make_shared<int>();
        asio::thread_pool threads{1};
        lasting_queue tasks;
        tasks.put("its body stays");
        std::string body;
        {
            asio::io_context io;
            const auto finish = [&](auto pending) {
                for (const auto end = detail::now() + patience;
                     !is_ready(pending) && detail::now() < end;)
                    io.run_one_for(1ms);
                return take(std::move(pending));
            };
            const auto opened_connection =
                finish(connection::connect(io.get_executor(), shared_broker(), use_future));
            const delivery_function blocks = [&](const delivery& task) {
                started.set_value();
                go_on.next();
                body = task.body();
            };
            finish(consumer::open(opened_connection, tasks.queue, {}, use_future))
                .run(asio::bind_executor(threads, blocks), {}, [alive](std::error_code) {});
            finish(started.get_future());
        }
        REQUIRE(alive.use_count() == 1); // a coroutine that awaits `run` would be gone by now
        go_on.put("");
        threads.join();
        CHECK(body == "its body stays");
    }
}

} // namespace
} // namespace taskwire::test
