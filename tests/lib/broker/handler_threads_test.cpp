#include <doctest/doctest.h>

#include <atomic>

#include <asio/bind_executor.hpp>
#include <asio/executor_work_guard.hpp>
#include <asio/redirect_error.hpp>
#include <asio/thread_pool.hpp>

#include "service.hpp"

/// `consumer::run` with a handler that is bound to another executor.
namespace taskwire::test {
namespace {

/// The test's thread runs its jobs.
struct manual_context : asio::io_context {
    using io_context::shutdown;

    template <class Condition>
    void run_until(Condition is_met) {
        const auto work = asio::make_work_guard(get_executor());
        while (!is_met())
            REQUIRE(run_one_for(patience) != 0);
    }
};

TEST_SUITE("handler") {
    TEST_CASE("after quick calls, a slow one holds up no delivery while a thread is free") {
        constexpr int count = 200;
        mailbox finished;
        mailbox go_on;
        std::atomic<int> quick_count = 0;
        asio::thread_pool threads{4};
        serving source;
        source.fill(count);
        const delivery_function handler = [&](const delivery& task) {
            if (task.body() == "100" || task.body() == "101" || task.body() == "150")
                go_on.next();
            else if (++quick_count == count - 3)
                finished.put("");
        };
        const auto subscriber = source.consume(source.queue, {.prefetch_count = count});
        subscriber.run(asio::bind_executor(threads, handler), {.concurrency = 16}, use_future);
        finished.next();
        for (int slow = 0; slow < 3; ++slow)
            go_on.put("");
        take(subscriber.drain(use_future));
        CHECK(source.count(source.queue) == 0);
        threads.join();
    }

    TEST_CASE("a job that shares its queued calls leaves another job for a free thread") {
        constexpr int count = 8;
        manual_context elsewhere;
        serving source;
        int started_count = 0;
        bool has_slow_call_ended = false;
        const delivery_function handler = [&](const delivery&) {
            if (++started_count != count + 1)
                return;
            elsewhere.run_until([&] { return started_count == 2 * count; }); // as a free thread
            has_slow_call_ended = true;
        };
        const auto subscriber = source.consume(source.queue, {.prefetch_count = 2 * count});
        subscriber.run(asio::bind_executor(elsewhere, handler), {.concurrency = 2 * count},
                       use_future);
        source.fill(count);
        elsewhere.run_until([&] { return started_count == count; }); // these calls are quick
        elsewhere.restart();
        elsewhere.poll();
        source.fill(count);
        const auto deadline = std::chrono::steady_clock::now() + patience;
        while (take(source.near.read_counters(use_future)).delivered != std::uint64_t{2} * count)
            REQUIRE(std::chrono::steady_clock::now() < deadline);
        take(source.near.read_counters(use_future)); // the strand has queued their calls by now
        elsewhere.restart();
        elsewhere.run_until([&] { return has_slow_call_ended; });
        take(subscriber.drain(use_future));
    }

    TEST_CASE("the prefetch that run chooses has room for delayed acknowledgements") {
        constexpr int count = 30;
        mailbox finished;
        mailbox go_on;
        std::atomic<int> started_count = 0;
        asio::thread_pool threads{4};
        serving source;
        const delivery_function handler = [&](const delivery&) {
            if (const int number = ++started_count; number <= 3)
                go_on.next();
            else if (number == count)
                finished.put("");
        };
        const auto subscriber = source.consume(source.queue, {.ack_delay = 1h});
        subscriber.run(asio::bind_executor(threads, handler), {.concurrency = 4}, use_future);
        source.fill(count);
        finished.next();
        for (int slow = 0; slow < 3; ++slow)
            go_on.put("");
        take(subscriber.drain(use_future));
        CHECK(started_count == count);
        threads.join();
    }

    TEST_CASE("calls that have ended together are acknowledged in order, in shared frames") {
        constexpr int count = 64;
        constexpr std::uint64_t ack_size = 21;
        manual_context elsewhere;
        mailbox is_held;
        mailbox go_on;
        serving source;
        source.fill(count);
        std::deque<asio::steady_timer> gates;
        const delivery_coroutine handler = [&](const delivery&) -> asio::awaitable<void> {
            std::error_code opened;
            co_await gates.emplace_front(elsewhere, never)
                .async_wait(asio::redirect_error(asio::use_awaitable, opened));
        };
        const auto subscriber = source.consume(source.queue, {.prefetch_count = count});
        subscriber.run(asio::bind_executor(elsewhere, handler), {.concurrency = count}, use_future);
        elsewhere.run_until([&] { return gates.size() == count; });
        const auto sent_before = take(source.near.read_counters(use_future)).bytes_sent;
        asio::post(subscriber.get_executor(), [&] {
            is_held.put("");
            go_on.next();
        });
        is_held.next();
        for (auto& newest_first : gates)
            newest_first.cancel();
        elsewhere.poll();
        go_on.put("");
        take(subscriber.drain(use_future));
        CHECK(take(source.near.read_counters(use_future)).bytes_sent - sent_before <
              count * ack_size);
        CHECK(source.count(source.queue) == 0);
    }

    TEST_CASE("joining the threads after a drain handles all that has arrived") {
        constexpr int count = 20;
        asio::thread_pool threads{1};
        serving source;
        source.fill(count);
        int handled_count = 0;
        const delivery_function handler = [&](const delivery&) { ++handled_count; };
        const auto subscriber = source.consume(source.queue, {.prefetch_count = count});
        synchronise(subscriber, source.queue);
        auto running = subscriber.run(asio::bind_executor(threads, handler), {}, use_future);
        auto draining = subscriber.drain(use_future);
        threads.join();
        REQUIRE(handled_count == count);
        take(std::move(draining));
        take(std::move(running));
    }

    TEST_CASE("the completion of run can join the threads, also if run is refused") {
        for (const auto concurrency : {std::uint16_t{1}, std::uint16_t{0}}) {
            asio::thread_pool threads{1};
            serving source;
            const delivery_function handler = [](const delivery&) {};
            const auto subscriber = source.consume(source.queue);
            auto joined =
                subscriber.run(asio::bind_executor(threads, handler), {.concurrency = concurrency},
                               use_future([&](std::error_code) { threads.join(); }));
            take(subscriber.drain(use_future));
            take(std::move(joined));
        }
    }

    TEST_CASE("the threads may be destroyed before an idle consumer") {
        serving source;
        const delivery_function handler = [](const delivery&) {};
        const auto subscriber = source.consume(source.queue);
        auto threads = std::make_unique<asio::thread_pool>(1);
        auto running = subscriber.run(asio::bind_executor(*threads, handler), {}, use_future);
        synchronise(subscriber, source.queue);
        threads.reset();
        take(subscriber.drain(use_future));
        take(std::move(running));
    }

    TEST_CASE("a delivery is not acknowledged if its executor destroys the unfinished handler") {
        manual_context elsewhere;
        serving source;
        source.fill(1);
        bool has_started = false;
        const delivery_coroutine handler = [&](const delivery&) -> asio::awaitable<void> {
            has_started = true;
            asio::steady_timer work{elsewhere, never};
            co_await work.async_wait(asio::use_awaitable);
        };
        const auto subscriber = source.consume(source.queue);
        subscriber.run(asio::bind_executor(elsewhere, handler), {.requeue_pause = 1h}, use_future);
        elsewhere.run_until([&] { return has_started; });
        elsewhere.shutdown();
        take(subscriber.drain(use_future));
        CHECK(take(source.consume(source.queue).next(use_future)).redelivered());
    }
}

} // namespace
} // namespace taskwire::test
