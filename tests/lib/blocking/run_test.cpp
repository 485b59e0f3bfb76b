#if !defined(_WIN32)
#include <pthread.h>
#endif

#include <atomic>
#include <set>
#include <stdexcept>
#include <thread>

#include <taskwire/loop_client.hpp>
#include <taskwire/testing.hpp>

#include "../patience.hpp"
#include "support.hpp"

/// The threads of the blocking `run`, and the ways in which it ends. The contract suite has its
/// retries.
namespace taskwire::test {
namespace {

struct blocking_worker {
    blocking_worker() { broker.fill("jobs", {"a", "b"}); }
    ~blocking_worker() { stop(); }

    client_options options() {
        auto result = broker.options();
        result.connect.on_log = [this](log_level, std::string_view text, std::string_view) {
            if (!text.starts_with("a handler has failed"))
                return;
            ++failure_count;
            if (does_log_throw.exchange(false))
                throw std::domain_error{"the log is full"};
        };
        return result;
    }
    /// Starts a thread whose first delivery fails, and waits until that has been dealt with.
    void start_pause() {
        running = aside([this] {
            consumer.run(
                [this](const delivery&) {
                    if (++call_count == 1)
                        throw std::runtime_error{"the database is down"};
                },
                {.requeue_pause = 1h});
        });
        broker.wait_until([this] { return failure_count == 1; });
    }
    void await_return() {
        REQUIRE(running.wait_for(patience) == std::future_status::ready);
        running.get();
    }
    void stop() const {
        if (client)
            client.request_stop();
    }

    testing::broker broker{patience};
    std::atomic<int> call_count = 0;
    std::atomic<int> failure_count = 0;
    std::atomic<bool> does_log_throw = false;
    blocking::client client{options()};
    blocking::consumer consumer;
    std::future<void> running;
};

} // namespace

TEST_SUITE_BEGIN("run");

TEST_CASE_FIXTURE(blocking_worker, "a pause occupies its thread, and every end cuts it short") {
    consumer = client.open_consumer("jobs", {.prefetch_count = 2});
    start_pause();
    bool is_cancelled = false;
    SUBCASE("request_stop") {
        client.request_stop();
    }
    SUBCASE("a close of the consumer") {
        consumer.close();
    }
    SUBCASE("a close of the client") {
        client.close();
    }
    SUBCASE("cancel, after which the received deliveries are handled") {
        consumer.cancel();
        is_cancelled = true;
    }
    await_return();
    CHECK(call_count == (is_cancelled ? 2 : 1));
    client.close();
    CHECK(broker.bodies("jobs").size() == (is_cancelled ? 1 : 2));
}

TEST_CASE_FIXTURE(blocking_worker, "a lost connection ends a pause, but not run") {
    consumer = client.open_consumer("jobs");
    start_pause();
    broker.drop_connections();
    broker.wait_until_drained("jobs");
    stop();
    await_return();
}

TEST_CASE_FIXTURE(blocking_worker, "run throws if the broker ends the consumer") {
    consumer = client.open_consumer("jobs");
    start_pause();
    broker.cancel_consumers("jobs");
    const auto fault = thrown_by([&] { await_return(); });
    CHECK(fault.code() == errc::consumer_cancelled);
    CHECK(says(fault, "a failed message was waiting for its retry"));
}

TEST_CASE_FIXTURE(blocking_worker, "threads share a consumer, and the first one's options hold") {
    consumer = client.open_consumer("jobs", {.prefetch_count = 2});
    const auto meet_and_fail = [&](const delivery&) {
        ++call_count;
        broker.wait_until([&] { return call_count >= 2; });
        stop();
        throw std::runtime_error{"invalid"};
    };
    running = aside([&] { consumer.run(meet_and_fail, {.on_throw = on_throw::reject}); });
    broker.wait_until([&] { return call_count == 1; });
    consumer.run(meet_and_fail, {.on_throw = on_throw::requeue});
    await_return();
    client.close();
    CHECK(call_count == 2);
    CHECK(broker.is_drained("jobs"));
}

TEST_CASE_FIXTURE(blocking_worker, "the prefetch follows the threads, or else they take turns") {
    bool is_exclusive = false;
    SUBCASE("it is raised") {}
    SUBCASE("an exclusive consumer") {
        is_exclusive = true;
    }
    consumer = client.open_consumer("jobs", {.exclusive = is_exclusive});
    const auto meet = [&](const delivery&) {
        if (++call_count == 2)
            stop();
        broker.wait_until([&] { return is_exclusive || call_count == 2; });
    };
    running = aside([&] { consumer.run(meet); });
    consumer.run(meet);
    await_return();
    client.close();
    CHECK(broker.is_drained("jobs"));
}

TEST_CASE_FIXTURE(blocking_worker, "a handler can settle its delivery, and drop every handle") {
    consumer = client.open_consumer("jobs");
    consumer.run([&](const delivery& job) {
        if (job.body() == "a") {
            consumer.reject(job, /*requeue=*/false);
            return;
        }
        stop();
        consumer = {};
        client = {};
    });
    CHECK(broker.is_drained("jobs"));
    CHECK(broker.stats("jobs").acknowledged == 1);
}

TEST_CASE_FIXTURE(blocking_worker, "a callback's exception ends run, and strands no delivery") {
    consumer = client.open_consumer("jobs");
    does_log_throw = true;
    const auto fail = [](const delivery&) { throw std::runtime_error{"invalid"}; };
    CHECK_THROWS_AS(consumer.run(fail, {.requeue_pause = 1ms}), std::domain_error);
    running = aside([&] { consumer.run([](const delivery&) {}); });
    broker.wait_until_drained("jobs");
}

TEST_CASE_FIXTURE(blocking_worker, "run names what is wrong with its call") {
    const auto ignore = [](const delivery&) {};
    CHECK(says(thrown_by([&] { consumer.run(ignore); }), "the handle is empty"));
    consumer = client.open_consumer("jobs");
    CHECK(says(thrown_by([&] { consumer.run(ignore, {.concurrency = 2}); }), "your threads"));
}

// Cancellation needs glibc and libstdc++.
#if defined(__GLIBC__) && !defined(_LIBCPP_VERSION)
TEST_CASE_FIXTURE(blocking_worker, "a thread that is cancelled in a handler returns its delivery") {
    consumer = client.open_consumer("jobs");
    const auto cancel_thread = [](const delivery&) {
        ::pthread_cancel(::pthread_self());
        ::pthread_testcancel();
    };
    std::thread{[&] { consumer.run(cancel_thread, {.on_throw = on_throw::reject}); }}.join();
    running = aside([&] { consumer.run([](const delivery&) {}); });
    broker.wait_until_drained("jobs");
    CHECK(broker.stats("jobs").acknowledged == 2);
}

TEST_CASE_FIXTURE(blocking_worker, "so does the thread of a loop_client") {
    loop_options settings;
    SUBCASE("that passes exceptions on") {}
    SUBCASE("that rejects after an exception") {
        settings.on_throw = on_throw::reject;
    }
    loop_client loop{options(), settings};
    loop.consume("jobs", {}, [&](const delivery& job) {
        if (++call_count == 1) {
            ::pthread_cancel(::pthread_self());
            ::pthread_testcancel();
        }
        loop.ack(job);
        if (call_count == 3)
            loop.close();
    });
    std::thread{[&] { loop.run(); }}.join();
    loop.run_for(patience);
    CHECK(broker.stats("jobs").acknowledged == 2);
}
#endif

TEST_CASE("run loses no message, wherever the connection is lost") {
    CHECK(testing::sweep(
        [](testing::broker& broker) {
            broker.fill("jobs", {"a", "b"});
            std::set<std::string> failed;
            std::set<std::string> handled;
            const auto fail_once = [&](const delivery& job) {
                if (failed.emplace(job.body()).second)
                    throw std::runtime_error{"the database is down"};
                handled.emplace(job.body());
            };
            auto options = broker.options();
            options.connect.on_log = [](auto...) {};
            broker.supervise([&] {
                const blocking::client client{options};
                const auto jobs = client.open_consumer("jobs");
                auto running = aside([&] { jobs.run(fail_once, {.requeue_pause = 1ms}); });
                CHECK_NOTHROW(broker.wait_until_drained("jobs"));
                client.request_stop();
                running.get();
            });
            return handled.size() == 2;
        },
        patience));
}

TEST_SUITE_END();

} // namespace taskwire::test
