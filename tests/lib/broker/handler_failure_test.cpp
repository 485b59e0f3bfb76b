#include <doctest/doctest.h>

#include <atomic>
#include <set>

#include "service.hpp"

/// `consumer::run` with messages that fail, in queues and in streams.
namespace taskwire::test {
namespace {

TEST_SUITE("handler") {
    TEST_CASE("messages that always fail neither block the others nor get lost") {
        std::string_view type = "classic";
        SUBCASE("in a classic queue") {}
        SUBCASE("in a quorum queue") {
            type = "quorum";
        }
        mailbox handled;
        std::atomic<bool> is_repaired = false;
        lasting_queue source{type};
        source.fill(8);
        const delivery_function handler = [&](const delivery& task) {
            if (task.body() < "5" && !is_repaired)
                throw std::runtime_error{"cannot parse"};
            handled.put(task.body());
        };
        const auto subscriber = source.consume(source.queue);
        subscriber.run(handler, {.requeue_pause = 30ms}, use_future);
        const auto next_few = [&handled](int count) {
            std::set<std::string> bodies;
            for (; count > 0; --count)
                bodies.insert(handled.next());
            return bodies;
        };
        CHECK(next_few(3) == std::set<std::string>{"5", "6", "7"});
        is_repaired = true;
        CHECK(next_few(5) == std::set<std::string>{"0", "1", "2", "3", "4"});
        take(subscriber.drain(use_future));
    }

    TEST_CASE("after an outage of all handlers, a success brings the deferred messages back") {
        constexpr int count = 100; // the last one is deferred for 199 pauses
        mailbox failed_again;
        mailbox handled;
        std::atomic<bool> is_down = true;
        serving source;
        source.fill(count);
        std::set<std::string> deferred;
        const delivery_function handler = [&](const delivery& task) {
            if (!is_down)
                return handled.put(task.body());
            if (task.redelivered() && deferred.emplace(task.body()).second)
                failed_again.put("");
            throw std::runtime_error{"the database is down"};
        };
        const auto subscriber = source.consume(source.queue);
        subscriber.run(handler, {.concurrency = count, .requeue_pause = 200ms}, use_future);
        for (int i = 0; i < count; ++i)
            failed_again.next();
        is_down = false;
        const auto recovered = detail::now();
        std::set<std::string> bodies;
        while (bodies.size() < count && detail::now() < recovered + 15s)
            bodies.insert(handled.next());
        CHECK(bodies.size() == count);
        take(subscriber.drain(use_future));
    }

    TEST_CASE("messages that always fail are not retried for each success") {
        constexpr int count = 300;
        run_options options{.requeue_pause = 10ms};
        SUBCASE("with a pause") {}
        SUBCASE("without one") {
            options.requeue_pause = 0ms;
        }
        mailbox handled;
        serving source;
        source.fill(count);
        std::atomic<int> failures = 0;
        const delivery_function handler = [&](const delivery& task) {
            if (task.body().size() > 1)
                return handled.put("");
            ++failures;
            throw std::runtime_error{"cannot parse"};
        };
        const auto subscriber = source.consume(source.queue);
        const auto started = detail::now();
        subscriber.run(handler, options, use_future);
        for (int i = 10; i < count; ++i)
            handled.next();
        // Each of the ten bad messages fails twice in about 19 pauses. If each were deferred for
        // only one pause, there would be 10 failures every 10 ms.
        CHECK(failures <= 50 + (detail::now() - started) / 4ms);
        take(subscriber.drain(use_future));
    }

    TEST_CASE("a message that has failed often waits longer, while others succeed") {
        mailbox seen;
        lasting_queue source{"quorum"};
        source.put("bad");
        const auto subscriber = source.consume(source.queue);
        for (int i = 0; i < 10; ++i)
            take(subscriber.reject(take(subscriber.next(use_future)), true, use_future));
        const delivery_function handler = [&](const delivery& task) {
            seen.put(task.body());
            if (task.body() == "bad" || (task.body() == "slow" && task.delivery_count() < 2))
                throw std::runtime_error{"the database is down"};
        };
        subscriber.run(handler, {}, use_future);
        CHECK(seen.next() == "bad");
        // "slow" fails twice. Its two pauses take long enough for a premature retry of "bad" to
        // show.
        source.put("slow");
        for (int i = 0; i < 2; ++i)
            CHECK(seen.next() == "slow");
        source.put("good");
        CHECK(std::set{seen.next(), seen.next()} == std::set<std::string>{"good", "slow"});
        take(subscriber.drain(use_future));
    }

    TEST_CASE("requeue_uncounted spends no attempt where the broker tells the two counts apart") {
        mailbox counts;
        lasting_queue source{"quorum"};
        source.put("bad");
        int attempt = 0;
        const delivery_function handler = [&](const delivery& task) {
            if (++attempt <= 3)
                throw std::runtime_error{"not yet"};
            counts.put(std::to_string(task.delivery_count() + task.acquired_count()));
        };
        const auto subscriber = source.consume(source.queue);
        subscriber.run(handler, {.on_throw = on_throw::requeue_uncounted, .requeue_pause = 1ms},
                       use_future);
        CHECK(counts.next() == "3"); // on RabbitMQ 4.3, a rejection would raise both
        take(subscriber.drain(use_future));
    }

    TEST_CASE("without deferral a failing message keeps its place") {
        mailbox seen;
        serving source;
        source.fill(2);
        int failures = 0;
        const delivery_function handler = [&](const delivery& task) {
            seen.put(task.body());
            if (failures++ < 4)
                throw std::runtime_error{"not yet"};
        };
        const auto subscriber = source.consume(source.queue);
        subscriber.run(handler, {.requeue_pause = 10ms, .deferred_count_max = 0}, use_future);
        for (const auto* body : {"0", "0", "0", "0", "0", "1"})
            CHECK(seen.next() == body);
        take(subscriber.drain(use_future));
    }

    TEST_CASE("a stream's message is retried in place, and skipped only if the program says so") {
        table offset;
        run_options options{.requeue_pause = 1ms};
        std::vector<std::string> expected{"0", "1", "1", "1", "2"};
        SUBCASE("with an offset") {
            offset.append("x-stream-offset", "first");
        }
        SUBCASE("without one") {}
        SUBCASE("rejected") {
            options.on_throw = on_throw::reject;
            expected = {"0", "1", "2"};
        }
        SUBCASE("after its last attempt") {
            options.attempts_max = 2;
            expected = {"0", "1", "1", "2"};
        }
        int failures_left = 2;
        mailbox seen;
        lasting_queue events{"stream"};
        service reader;
        const auto subscriber = reader.consume(events.queue, {.arguments = offset});
        synchronise(subscriber, events.queue);
        const delivery_function handler = [&](const delivery& event) {
            seen.put(event.body());
            if (event.body() == "1" && failures_left-- > 0)
                throw std::runtime_error{"the database is down"};
        };
        subscriber.run(handler, options, use_future);
        events.fill(3);
        for (const auto& body : expected)
            CHECK(seen.next() == body);
        take(subscriber.drain(use_future));
        CHECK(reader.reconnects() == 0);
    }

    TEST_CASE("a message that was copied from a stream is requeued like any other") {
        mailbox seen;
        lasting_queue source;
        const table headers{{"x-stream-offset", std::int64_t{5}}};
        source.put("copy", {.headers = headers});
        const delivery_function fails_once = [&](const delivery& task) {
            seen.put(task.redelivered() ? "again" : "first");
            if (!task.redelivered())
                throw std::runtime_error{"not yet"};
        };
        const auto subscriber = source.consume(source.queue);
        subscriber.run(fails_once, {.requeue_pause = 1ms}, use_future);
        CHECK(seen.next() == "first");
        CHECK(seen.next() == "again");
        take(subscriber.drain(use_future));
    }

    TEST_CASE("a consumer without x-stream-offset misses nothing in a pause or an outage") {
        for (const bool is_outage : {false, true})
            for (const bool is_stream : {true, false}) {
                CAPTURE(is_outage);
                CAPTURE(is_stream);
                lasting_queue events{is_stream ? "stream" : "classic"};
                service reader{slow()};
                const auto subscriber =
                    is_outage ? reader.consume(events.queue) : events.consume(events.queue);
                if (is_outage)
                    reader.lose();
                else
                    take(subscriber.pause(use_future));
                events.put("meanwhile");
                reader.near.reconnect_now();
                take(subscriber.resume(use_future));
                CHECK(take(subscriber.next(use_future)).body() == "meanwhile");
            }
    }
}

} // namespace
} // namespace taskwire::test
