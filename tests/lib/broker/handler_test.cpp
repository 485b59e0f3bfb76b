#include <doctest/doctest.h>

#include <random>

#include <asio/bind_cancellation_slot.hpp>
#include <asio/bind_executor.hpp>
#include <asio/redirect_error.hpp>
#include <asio/thread_pool.hpp>

#include <taskwire/rpc_client.hpp>

#include "serving.hpp"

/// consumer::run, and a new prefetch.
namespace taskwire::test {
namespace {

/// A handler that tells its body, and waits until the gate is opened.
struct gated {
    asio::awaitable<void> operator()(const delivery& task) const {
        begun.put(task.body());
        std::error_code opened;
        co_await gate.async_wait(asio::redirect_error(asio::use_awaitable, opened));
    }
    void open() const {
        asio::post(gate.get_executor(), [&timer = gate] { timer.expires_after(0s); });
    }
    mailbox& begun;
    asio::steady_timer& gate;
};

using plain_function = std::function<void(const delivery&)>;

/// Takes so many deliveries, and shows that the broker sends no further one.
delivery_id take_exactly(const consumer& from, const std::string& queue, int count) {
    delivery_id last;
    for (int i = 0; i < count; ++i) {
        const auto task = take(from.next(use_future));
        CHECK(!task.redelivered());
        last = task;
    }
    take(from.request(spec::queue::declare{.queue = queue, .passive = true}, use_future));
    CHECK(!take(from.next_within(0s, use_future)));
    return last;
}

TEST_SUITE("handler") {
    TEST_CASE("so many handlers run at a time, and a drain waits for them") {
        mailbox begun;
        serving with;
        asio::steady_timer gate{with.near.get_executor(), never};
        const gated handler{begun, gate};
        const auto from = with.consume(with.queue); // with a prefetch of 1
        auto running = from.run(handler, {.concurrency = 3}, use_future);
        with.fill(6); // one comes before the prefetch is raised, and three after that
        for (const auto* body : {"0", "1", "2"})
            CHECK(begun.next() == body);
        CHECK(failure_of(from.run(handler, {}, use_future)).code() ==
              asio::error::invalid_argument);
        auto draining = from.drain(use_future);
        CHECK(with.count(with.queue) == 2);
        CHECK(!is_ready(draining));
        handler.open();
        take(std::move(draining));
        take(std::move(running));
        const auto rest = with.consume(with.queue);
        CHECK(take(rest.next(use_future)).body() == "4");
    }

    TEST_CASE("a drain that takes too long cancels handlers, and their deliveries come again") {
        mailbox begun;
        serving with;
        asio::steady_timer gate{with.near.get_executor(), never};
        with.fill(1);
        const auto from = with.consume(with.queue);
        const gated handler{begun, gate};
        auto running = from.run(handler, {.drain_timeout = 20ms}, use_future);
        begun.next();
        CHECK(failure_of(from.drain(use_future)).code() == errc::drain_timed_out);
        CHECK(failure_of(std::move(running)).code() == errc::drain_timed_out);
        const auto again = with.consume(with.queue);
        CHECK(take(again.next(use_future)).redelivered());
    }

    TEST_CASE("a handler throws") {
        mailbox seen;
        serving dead;
        const table arguments{{"x-dead-letter-exchange", ""},
                              {"x-dead-letter-routing-key", dead.queue}};
        serving with{{.exclusive = true, .arguments = arguments}};
        with.fill(1);
        const plain_function fails_once = [&](const delivery& task) {
            seen.put(task.redelivered() ? "again" : "first");
            if (!task.redelivered())
                throw 7;
        };
        const auto from = with.consume(with.queue);
        SUBCASE("requeued after the pause") {
            const auto began = detail::now();
            from.run(fails_once, {.requeue_pause = 100ms}, use_future);
            CHECK(seen.next() == "first");
            CHECK(seen.next() == "again");
            CHECK(detail::now() - began >= 100ms);
        }
        SUBCASE("a drain ends the pause") {
            from.run(fails_once, {.requeue_pause = 1h}, use_future);
            seen.next();
            take(from.drain(use_future));
            const auto again = with.consume(with.queue);
            CHECK(take(again.next(use_future)).redelivered());
        }
        SUBCASE("dead-lettered") {
            from.run(fails_once, {.on_throw = on_throw::dead_letter}, use_future);
            const auto letters = dead.consume(dead.queue);
            CHECK(take(letters.next(use_future)).body() == "0");
        }
    }

    TEST_CASE("handlers on other threads may block; a cancelled run waits for them") {
        mailbox begun;
        mailbox go_on;
        asio::cancellation_signal stop;
        std::promise<std::error_code> ended;
        asio::thread_pool threads{2};
        serving with;
        with.fill(2);
        const auto blocks = [&](const delivery& task) {
            begun.put(task.body());
            go_on.next();
        };
        with.consume(with.queue, {.prefetch_count = 2}) // no handle is kept
            .run(asio::bind_executor(threads, blocks), {.concurrency = 2},
                 asio::bind_cancellation_slot(
                     stop.slot(), [&](std::error_code what) { ended.set_value(what); }));
        CHECK(begun.next() != begun.next());
        asio::post(with.near.get_executor(), [&] { stop.emit(asio::cancellation_type::terminal); });
        auto running = ended.get_future();
        CHECK(with.count(with.queue) == 0);
        CHECK(!is_ready(running));
        go_on.put("");
        go_on.put("");
        CHECK(!take(std::move(running)));
        CHECK(with.count(with.queue) == 0);
        threads.join();
    }

    TEST_CASE("run says why it cannot begin, and why it has ended") {
        serving with;
        const plain_function idle = [](const delivery&) {};
        const auto from = with.consume(with.queue, {.exclusive = true});
        CHECK(
            text_of_failure(from.run(idle, {.concurrency = 0}, use_future)).ends_with("1 or more"));
        CHECK(text_of_failure(from.run(idle, {.concurrency = 2}, use_future))
                  .ends_with("raise that to 2"));
        SUBCASE("the queue is deleted") {
            auto running = from.run(idle, {}, use_future);
            take(with.open_publisher().request(spec::queue::delete_{.queue = with.queue},
                                               use_future));
            CHECK(failure_of(std::move(running)).code() == errc::consumer_cancelled);
        }
        SUBCASE("the connection is closed") {
            auto running = from.run(idle, {}, use_future);
            take(with.near.close(use_future));
            CHECK_NOTHROW(take(std::move(running)));
        }
    }

    TEST_CASE("an io_context that is destroyed takes handlers and calls along") {
        const auto alive = std::make_shared<int>();
        {
            asio::io_context io;
            const auto finish = [&](auto pending) {
                for (const auto end = detail::now() + patience;
                     !is_ready(pending) && detail::now() < end;)
                    io.run_one_for(1ms);
                return take(std::move(pending));
            };
            const auto on =
                finish(connection::connect(io.get_executor(), shared_broker(), use_future));
            const auto plain = finish(on.open_channel(use_future));
            const auto queue =
                finish(plain.request(spec::queue::declare{.exclusive = true}, use_future));
            const auto from = finish(consumer::open(on, queue->queue, {}, use_future));
            const auto calls = finish(rpc_client::open(on, {}, use_future));
            std::promise<void> begun;
            const auto waits = [alive, from, &begun](const delivery&) -> asio::awaitable<void> {
                begun.set_value();
                asio::steady_timer timer{from.get_executor(), never};
                co_await timer.async_wait(asio::use_awaitable);
            };
            from.run(waits, {.concurrency = 2}, [alive, from](std::error_code) {});
            calls.call({.routing_key = queue->queue}, {}, "",
                       [alive, calls](std::error_code, const delivery&) {});
            finish(begun.get_future());
        }
        CHECK(alive.use_count() == 1);
    }

    TEST_CASE("a new prefetch holds, and nothing is delivered twice") {
        const auto name = "prefetch-" + std::to_string(std::random_device{}());
        const table quorum{{"x-queue-type", "quorum"}};
        spec::queue::declare how{.exclusive = true};
        consumer_options options{.consumer_tag = "mine"};
        SUBCASE("an auto-delete queue stays") {
            how.auto_delete = true;
        }
        SUBCASE("an exclusive consumer") {
            options.exclusive = true;
        }
        SUBCASE("a quorum queue") {
            how = {.queue = name, .durable = true, .arguments = quorum};
        }
        serving with{how};
        with.fill(12);
        const auto from = with.consume(with.queue, options);
        take_exactly(from, with.queue, 1);
        take(from.set_prefetch(4, use_future));
        take_exactly(from, with.queue, 4);
        take(from.set_prefetch(2, use_future));
        const auto last = take_exactly(from, with.queue, 2);
        CHECK(take(from.ack_up_to(last, use_future)) == settle_result::sent);
        take_exactly(from, with.queue, 2);
        take(from.request(spec::queue::delete_{.queue = with.queue}, use_future));
    }

    TEST_CASE("a consumer on demand takes its prefetch once for each resume") {
        const auto name = "on-demand-" + std::to_string(std::random_device{}());
        const table quorum{{"x-queue-type", "quorum"}};
        serving source{{.queue = name, .durable = true, .arguments = quorum}};
        source.fill(9);
        restored with{shared_broker()};
        const auto from = take(with.near.open_consumer(name, {.on_demand = true}, use_future));
        take_exactly(from, name, 0);
        for (const std::uint16_t count : std::initializer_list<std::uint16_t>{1, 3, 3}) {
            take(from.set_prefetch(count, use_future));
            take(from.resume(use_future));
            const auto last = take_exactly(from, name, count);
            CHECK(take(from.ack_up_to(last, use_future)) == settle_result::sent);
        }
        const got next = take(from.request(spec::basic::get{.queue = name}, use_future));
        CHECK_FALSE(next.message.redelivered());
        CHECK(next.message_count == 1);
        with.lose();
        with.seen.recovered();
        CHECK(from.reason());
        with.request(spec::queue::delete_{.queue = name});
    }

    TEST_CASE("a new prefetch outlasts a pause and a loss") {
        const auto name = "prefetch-" + std::to_string(std::random_device{}());
        serving source{{.queue = name, .durable = true}};
        restored with{shared_broker()};
        const auto from = take(with.near.open_consumer(name, {}, use_future));
        SUBCASE("paused") {
            take(from.pause(use_future));
            take(from.set_prefetch(3, use_future));
            source.fill(5);
            take_exactly(from, name, 0);
            take(from.resume(use_future));
        }
        SUBCASE("lost") {
            auto overtaken = from.set_prefetch(2, use_future);
            take(from.set_prefetch(3, use_future));
            take(std::move(overtaken));
            with.lose();
            with.seen.recovered();
            source.fill(5);
        }
        take_exactly(from, name, 3);
        with.request(spec::queue::delete_{.queue = name});
    }
}

} // namespace
} // namespace taskwire::test
