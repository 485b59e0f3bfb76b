#include <doctest/doctest.h>

#include <atomic>
#include <set>

#include <asio/bind_executor.hpp>
#include <asio/defer.hpp>
#include <asio/detached.hpp>
#include <asio/thread_pool.hpp>

#include "service.hpp"

/// The threads of a pool take their next deliveries themselves.
namespace taskwire::test {
namespace {

/// Ten deliveries that have arrived before `run`, for handlers on two threads.
struct backlog {
    static constexpr int size = 10;

    backlog() {
        tasks.fill(size);
        subscriber = tasks.consume(tasks.queue, {.prefetch_count = size});
        const auto deadline = std::chrono::steady_clock::now() + patience;
        while (take(tasks.near.read_counters(use_future)).delivered != size)
            REQUIRE(std::chrono::steady_clock::now() < deadline);
    }

    std::future<void> run(delivery_function handler, const run_options& options = {}) {
        const delivery_function reporting = [this, handler = std::move(handler)](const auto& task) {
            ++call_count;
            started.put(task.body());
            handler(task);
        };
        return subscriber.run(asio::bind_executor(threads, reporting), options, use_future);
    }
    /// The first handler waits until the strand is blocked, which it stays until `resumed` has a
    /// text.
    std::future<void> run_without_strand(delivery_function handler,
                                         const run_options& options = {}) {
        return run(
            [this, handler = std::move(handler)](const delivery& task) {
                if (task.body() == "0")
                    block_strand();
                handler(task);
            },
            options);
    }
    void expect_calls(int first, int last) {
        for (int number = first; number <= last; ++number)
            CHECK(started.next() == std::to_string(number));
    }
    /// The numbers of the messages in the queue, as digits in ascending order.
    std::string rest() {
        const auto reader = tasks.consume(tasks.queue, {.no_ack = true});
        take(tasks.open_publisher().publish({.routing_key = tasks.queue}, {}, "", use_future));
        std::set<char> numbers;
        for (auto task = take(reader.next(use_future)); !task.body().empty();
             task = take(reader.next(use_future)))
            numbers.insert(task.body().front());
        return {numbers.begin(), numbers.end()};
    }

    void block_strand() {
        asio::post(subscriber.get_executor(), [this] {
            blocked.put("");
            resumed.next();
        });
        blocked.next();
    }

    mailbox started;
    mailbox blocked;
    mailbox resumed;
    std::atomic<int> call_count = 0;
    asio::thread_pool threads{2};
    serving tasks;
    consumer subscriber;
};

TEST_SUITE("handler") {
    TEST_CASE("a thread handles ready deliveries in order while the strand is busy") {
        backlog work;
        std::atomic<int> running_count = 0;
        auto running = work.run_without_strand([&](const delivery&) {
            CHECK(++running_count == 1);
            --running_count;
        });
        work.expect_calls(0, 9);
        work.resumed.put("");
        take(work.subscriber.drain(use_future));
        take(std::move(running));
        CHECK(work.rest().empty());
    }

    TEST_CASE("a thread takes no delivery past one that is retried in place") {
        backlog work;
        auto running = work.run(
            [&](const delivery& task) {
                if (task.body() == "4" && work.call_count < 7)
                    throw std::runtime_error{"the database is down"};
            },
            {.requeue_pause = 1ms, .deferred_count_max = 0});
        work.expect_calls(0, 4);
        work.expect_calls(4, 4);
        work.expect_calls(4, 9);
        take(work.subscriber.drain(use_future));
        take(std::move(running));
        CHECK(work.rest().empty());
    }

    TEST_CASE("no acknowledgement overtakes the handler's own settlement") {
        backlog work;
        std::promise<settle_result> rejection;
        auto running = work.run_without_strand([&](const delivery& task) {
            if (task.body() == "4")
                work.subscriber.reject(task, /*requeue=*/false,
                                       [&](settle_result result) { rejection.set_value(result); });
        });
        work.expect_calls(0, 9);
        work.resumed.put("");
        CHECK(take(rejection.get_future()) == settle_result::sent);
        take(work.subscriber.drain(use_future));
        take(std::move(running));
    }

    TEST_CASE("no acknowledgement overtakes the settlement of a batch that ends behind another") {
        backlog work;
        mailbox second_started;
        mailbox first_ended;
        std::promise<settle_result> rejection;
        const auto handler = [&](std::span<const delivery> batch) {
            if (batch.front().body() == "0") {
                second_started.next();
                work.block_strand();
                asio::defer(work.threads, [&] { first_ended.put(""); });
                return;
            }
            second_started.put("");
            first_ended.next();
            work.subscriber.reject(batch.front(), /*requeue=*/false,
                                   [&](settle_result result) { rejection.set_value(result); });
            asio::defer(work.threads, [&] { work.resumed.put(""); });
        };
        auto running = work.subscriber.run_batches(asio::bind_executor(work.threads, handler),
                                                   {.size_max = backlog::size / 2},
                                                   {.concurrency = 2}, use_future);
        CHECK(take(rejection.get_future()) == settle_result::sent);
        take(work.subscriber.drain(use_future));
        take(std::move(running));
        CHECK(work.rest().empty());
    }

    TEST_CASE("a close does not acknowledge a delivery whose requeue is behind it") {
        backlog work;
        mailbox closed;
        auto running = work.run_without_strand([&](const delivery& task) {
            if (task.body() != "4")
                return;
            closed.next();
            work.subscriber.nack(task, /*requeue=*/true, asio::detached);
            asio::defer(work.threads, [&] { work.resumed.put(""); });
        });
        work.expect_calls(0, 4);
        auto closing = work.subscriber.close(use_future);
        closed.put("");
        take(std::move(closing));
        take(std::move(running));
        CHECK(work.rest().ends_with("456789"));
    }

    TEST_CASE("a thread starts no further delivery after its handler has asked for the end") {
        for (const bool drains : {true, false}) {
            backlog work;
            auto running = work.run_without_strand(
                [&](const delivery& task) {
                    if (task.body() != "4")
                        return;
                    drains ? work.subscriber.drain(asio::detached)
                           : work.subscriber.close(asio::detached);
                    asio::defer(work.threads, [&] { work.resumed.put(""); });
                },
                {.on_drain = on_drain::finish_started});
            take(std::move(running));
            CHECK(work.call_count == 5);
            const auto rest = work.rest();
            CHECK((rest == "56789" || (!drains && rest == "456789")));
        }
    }

    TEST_CASE("a close acknowledges what the threads have finished, and starts nothing else") {
        backlog work;
        mailbox closed;
        auto running = work.run_without_strand([&](const delivery& task) {
            if (task.body() == "4")
                closed.next();
        });
        work.expect_calls(0, 4);
        auto closing = work.subscriber.close(use_future);
        work.resumed.put("");
        take(std::move(closing));
        closed.put("");
        take(std::move(running));
        CHECK(work.call_count == 5);
        CHECK(work.rest() == "456789");
    }

    TEST_CASE("a thread takes no delivery of a channel that the broker has closed") {
        backlog work;
        mailbox closed;
        auto running = work.run([&](const delivery&) { closed.next(); });
        work.expect_calls(0, 0);
        const spec::queue::declare missing{.queue = "no such queue", .passive = true};
        CHECK(failure_of(work.subscriber.request(missing, use_future)).code() ==
              reply_code::not_found);
        synchronise(work.tasks.consume(work.tasks.queue, {.on_demand = true}), work.tasks.queue);
        closed.put("");
        CHECK(failure_of(std::move(running)).code() == reply_code::not_found);
        CHECK(work.call_count == 1);
    }
}

} // namespace
} // namespace taskwire::test
