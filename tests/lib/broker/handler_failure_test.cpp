#include <doctest/doctest.h>

#include <atomic>
#include <random>
#include <set>

#include <asio/bind_executor.hpp>
#include <asio/redirect_error.hpp>
#include <asio/thread_pool.hpp>

#include <taskwire/rpc_client.hpp>

#include "serving.hpp"

/// `consumer::run` with failing messages, lost connections, and a program that shuts down.
namespace taskwire::test {
namespace {

using delivery_function = std::function<void(const delivery&)>;
using delivery_coroutine = std::function<asio::awaitable<void>(const delivery&)>;

/// A queue that outlasts the connections of its consumers.
class lasting_queue : public serving {
  public:
    explicit lasting_queue(std::string_view type = "classic")
        : serving({.queue = "lasting-" + std::to_string(std::random_device{}()),
                   .durable = true,
                   .arguments = table{{"x-queue-type", type}}}) {}
    ~lasting_queue() {
        open_publisher().request(spec::queue::delete_{.queue = queue}, use_future).wait();
    }

    void put(std::string_view body, const spec::basic::properties& properties = {}) {
        CHECK(take(open_publisher().publish({.routing_key = queue}, properties, body, use_future))
                  .confirmed());
    }
};

/// A client that is closed at the end: a `run` would keep it open.
class service : public restored {
  public:
    explicit service(const client_options& options = hasty())
        : restored(shared_broker(), options) {}
    ~service() { near.close(use_future).wait(); }

    consumer consume(std::string_view queue, const consumer_options& options = {}) {
        return take(near.open_consumer(queue, options, use_future));
    }
    std::uint64_t reconnects() { return take(near.read_counters(use_future)).reconnects; }
};

/// Waits until everything that the broker has sent to the consumer so far has arrived.
void synchronise(const consumer& subscriber, const std::string& queue) {
    take(subscriber.request(spec::queue::declare{.queue = queue, .passive = true}, use_future));
}

response reply_as_asked(const delivery& request) {
    response result{"fine"};
    if (request.body() == "too large")
        result.body.assign(std::size_t{129} << 20U, 'x');
    else if (request.body() == "large")
        result.body.assign(std::size_t{1} << 20U, 'x');
    else if (request.body() == "long content type")
        result.content_type.assign(256, 'x');
    else if (request.body() == "bad header")
        result.headers.append("CC", "must be an array");
    return result;
}

std::future<delivery> ask(const rpc_client& calls, std::string_view queue, std::string_view body) {
    return calls.call({.routing_key = queue}, {}, body, use_future);
}

TEST_SUITE("handler") {
    TEST_CASE("a reply that cannot be sent fails its own call, and the server goes on") {
        serving source; // a plain connection, without recovery
        auto running = source.consume(source.queue).run(reply_as_asked, {}, use_future);
        const auto calls = take(rpc_client::open(source.near, {}, use_future));
        for (const auto* body : {"too large", "long content type"}) {
            const auto refusal = failure_of(ask(calls, source.queue, body));
            CHECK(refusal.code() == errc::call_failed);
            CHECK(std::string{refusal.what()}.starts_with(
                "the call failed on the server: the reply cannot be sent"));
        }
        for (int i = 0; i < 2; ++i) // on a side channel, then on the consumer's
            CHECK(take(ask(calls, source.queue, "large")).body().size() == 1U << 20U);
        CHECK(!is_ready(running));
    }

    TEST_CASE("a small reply that closes the channel fails its own call, too") {
        lasting_queue requests;
        service server;
        server.consume(requests.queue).run(reply_as_asked, {}, use_future);
        const auto calls = take(rpc_client::open(requests.near, {}, use_future));
        CHECK(failure_of(ask(calls, requests.queue, "bad header")).code() == errc::call_failed);
        CHECK(take(ask(calls, requests.queue, "next")).body() == "fine");
    }

    TEST_CASE("a reply_to for which RabbitMQ 3.10 closes the connection does so twice at most") {
        lasting_queue requests;
        std::atomic<int> runs = 0;
        std::string body = "small";
        SUBCASE("a reply") {}
        SUBCASE("a large reply") {
            body = "large";
        }
        SUBCASE("the report of an exception") {
            body = "throw";
        }
        requests.put(body, {.reply_to = "amq.rabbitmq.reply-to.abcd.efgh"});
        const auto serve = [&runs](const delivery& request) {
            runs += request.body() == "ours" ? 0 : 1;
            if (request.body() == "throw")
                throw std::runtime_error{"no"};
            return reply_as_asked(request);
        };
        service server;
        server.consume(requests.queue).run(serve, {.on_throw = on_throw::reject}, use_future);
        const auto calls = take(rpc_client::open(requests.near, {}, use_future));
        auto pending = ask(calls, requests.queue, "ours");
        CHECK(take(std::move(pending)).body() == "fine");
        CHECK(runs <= 2);
    }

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
        source.put("slow"); // its two pauses would be time enough for a retry of "bad"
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

    TEST_CASE("a handler that throws skips a message of a stream") {
        table offset;
        run_options options{.requeue_pause = 1ms};
        SUBCASE("with an offset") {
            offset.append("x-stream-offset", "first");
        }
        SUBCASE("without one") {}
        SUBCASE("rejected") {
            options.on_throw = on_throw::reject;
        }
        mailbox seen;
        lasting_queue events{"stream"};
        service reader;
        const auto subscriber = reader.consume(events.queue, {.arguments = offset});
        synchronise(subscriber, events.queue);
        const delivery_function handler = [&](const delivery& event) {
            seen.put(event.body());
            if (event.body() == "1")
                throw std::runtime_error{"cannot parse"};
        };
        subscriber.run(handler, options, use_future);
        events.fill(3);
        for (const auto* body : {"0", "1", "2"})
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
        lasting_queue tasks;
        service worker{slow()};
        const auto subscriber = worker.consume(tasks.queue);
        auto running = subscriber.run(reply_as_asked, {}, use_future);
        worker.lose();
        CHECK_NOTHROW(take(subscriber.drain(use_future)));
        CHECK_NOTHROW(take(std::move(running)));
    }

    TEST_CASE("a loss during close is no error") {
        lasting_queue tasks;
        service worker{slow()};
        const auto subscriber = worker.consume(tasks.queue);
        auto running = subscriber.run(reply_as_asked, {}, use_future);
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
            co_await subscriber.resume(); // it has been suspended before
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
        CHECK(started.next() == "0"); // "1" waits for the thread, the others for a place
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
