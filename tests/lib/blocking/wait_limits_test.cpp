#include <atomic>
#include <stop_token>
#include <thread>

#include <taskwire/loop_client.hpp>
#include <taskwire/testing.hpp>

#include "../patience.hpp"
#include "support.hpp"

/// Stop tokens and deadlines of blocking calls, and how `next` ends.
namespace taskwire::test {
namespace {

struct stoppable_client {
    stoppable_client() { broker.declare_queue("jobs"); }
    ~stoppable_client() { source.request_stop(); }

    /// Makes the call in another thread, and stops it once the condition holds.
    template <class Call>
    auto stop_when(const std::function<bool()>& condition, Call call) {
        auto result = aside(call);
        broker.wait_until(condition);
        source.request_stop();
        REQUIRE(result.wait_for(patience) == std::future_status::ready);
        return result.get();
    }
    std::function<bool()> has_ready(std::size_t count) const {
        return [this, count] { return broker.stats("jobs").ready == count; };
    }

    testing::broker broker{patience};
    blocking::client client{broker.options(), {.call_timeout = 1h}};
    std::stop_source source;
    std::stop_token token = source.get_token();
    const spec::basic::publish to_jobs{.routing_key = "jobs"};
    const std::error_code cancelled = make_error_code(std::errc::operation_canceled);
};

TEST_SUITE_BEGIN("limits");

TEST_CASE("a wait's limit takes any time without overflow") {
    using namespace std::chrono;
    CHECK(wait_limit{}.time_left() == std::nullopt);
    CHECK(wait_limit{std::stop_token{}}.time_left() == std::nullopt);
    CHECK(wait_limit{std::optional{2s}}.time_left() == 2s);
    CHECK(wait_limit{1ns}.time_left() == 1ms);
    CHECK(wait_limit{0.5s}.time_left() == 500ms);
    for (const wait_limit& past :
         {wait_limit{seconds::min()}, wait_limit{sys_days::min()}, wait_limit{steady_clock::now()}})
        CHECK(past.time_left() == 0ms);
    for (const wait_limit& endless :
         {wait_limit{seconds::max()}, wait_limit{nanoseconds::max()}, wait_limit{hours::max() / 2},
          wait_limit{std::chrono::duration<short>::max()},
          wait_limit{steady_clock::time_point::max()}, wait_limit{sys_seconds::max()}})
        CHECK(endless.time_left() == wait_limit::no_limit);
    const auto left = wait_limit{system_clock::now() + 24h}.time_left();
    CHECK((left > 23h && left <= 24h + 1ms));
}

TEST_CASE_FIXTURE(stoppable_client, "a jthread stops its own next, and loses no delivery") {
    const auto consumer = client.open_consumer("jobs", {.prefetch_count = 10});
    std::atomic<int> handled_count = 0;
    for (int round = 1; round <= 20; ++round) {
        const std::jthread worker{[&](const std::stop_token& stop) {
            while (const auto job = consumer.next(stop)) {
                consumer.ack(*job);
                ++handled_count;
            }
        }};
        broker.fill("jobs", {"job"});
        if (round % 2 == 0) // otherwise the stop races with the delivery
            broker.wait_until([&] { return handled_count == round; });
    }
    broker.fill("jobs", {"a", "b"});
    CHECK(consumer.next(patience).value().body() == "a");
    source.request_stop();
    CHECK_FALSE(consumer.next(token));
    CHECK(consumer.next_within(std::chrono::seconds::max()).value().body() == "b");
    CHECK_FALSE(consumer.next(std::chrono::system_clock::now() + 1ms));
    CHECK_FALSE(client.stop_requested());
}

TEST_CASE_FIXTURE(stoppable_client, "a token ends one run, and the others go on") {
    const auto consumer = client.open_consumer("jobs");
    std::atomic<int> other_count = 0;
    broker.fill("jobs", {"a"});
    consumer.run([&](const delivery&) { source.request_stop(); }, token);
    broker.wait_until_drained("jobs");
    const std::jthread other{[&](const std::stop_token& stop) {
        consumer.run([&](const delivery&) { ++other_count; }, stop);
    }};
    for (int round = 1; round <= 20; ++round) {
        std::atomic<int> own_count = other_count = 0;
        {
            const std::jthread worker{[&](const std::stop_token& stop) {
                consumer.run([&](const delivery&) { ++own_count; }, {}, stop);
            }};
            broker.fill("jobs", {"a", "b", "c"});
        }
        broker.wait_until_drained("jobs");
        CHECK(own_count + other_count == 3);
    }
}

TEST_CASE_FIXTURE(stoppable_client, "a token hands over one last batch") {
    const auto consumer = client.open_consumer("jobs", {.prefetch_count = 10});
    broker.fill("jobs", {"a"});
    static_cast<void>(client.request(spec::queue::declare{.queue = "jobs", .passive = true}));
    stop_when(has_ready(0),
              [&] { consumer.run_batches([](auto) {}, {.size_max = 10, .wait_max = 1h}, token); });
    broker.wait_until_drained("jobs");
}

TEST_CASE_FIXTURE(stoppable_client,
                  "a message that a token finds in a retry in place stays first") {
    broker.fill("jobs", {"a", "b"});
    const auto consumer = client.open_consumer("jobs", {.prefetch_count = 2});
    consumer.run(
        [&](const delivery&) {
            source.request_stop();
            throw std::runtime_error{"the database is down"};
        },
        {.requeue_pause = 1h, .deferred_count_max = 0}, token);
    const auto first = consumer.next(patience).value();
    CHECK(first.body() == "a");
    CHECK_FALSE(first.redelivered());
    CHECK(consumer.next(patience).value().body() == "b");
}

TEST_CASE_FIXTURE(stoppable_client,
                  "a handler that its token interrupts does not fail its message") {
    broker.fill("jobs", {"a"});
    broker.declare_queue("prices");
    const auto consumer = client.open_consumer("jobs");
    const auto calls = client.open_rpc_client({.call_timeout = 1h});
    stop_when(
        [&] { return broker.stats("prices").ready == 1; },
        [&] {
            consumer.run(
                [&](const delivery&) { calls.call({.routing_key = "prices"}, {}, "", token); },
                {.on_throw = on_throw::reject}, token);
        });
    consumer.close();
    CHECK(broker.bodies("jobs") == std::vector<std::string>{"a"});
}

TEST_CASE_FIXTURE(stoppable_client, "a token ends a call that nobody answers") {
    const auto calls = client.open_rpc_client({.call_timeout = 1h});
    const auto call = [&] { return calls.call(to_jobs, {}, "a", token); };
    CHECK(stop_when(has_ready(1), [&] { return thrown_by(call); }).code() == cancelled);
    CHECK(thrown_by(call).code() == cancelled);
    CHECK(thrown_by([&] {
              return calls.call(to_jobs, {}, "b", {0.05s, std::stop_token{}});
          }).code() == errc::call_timed_out);
    CHECK(std::ranges::count(broker.bodies("jobs"), "a") == 1);
}

TEST_CASE_FIXTURE(stoppable_client, "a stopped publish is unknown if it was sent, else refused") {
    const auto publisher = client.open_publisher();
    const auto publish = [&] { return publisher.publish(to_jobs, {}, "a", token); };
    broker.block();
    const auto sent = stop_when([&] { return client.is_blocked(); }, publish);
    CHECK(sent.status() == kind::unknown);
    CHECK(sent.code() == cancelled);
    broker.unblock();
    const auto unsent = publish();
    CHECK(unsent.status() == kind::refused);
    CHECK(unsent.code() == cancelled);
    CHECK(publisher.publish(to_jobs, {}, "b").confirmed());
    CHECK(broker.bodies("jobs") == std::vector<std::string>{"a", "b"});
}

TEST_CASE_FIXTURE(stoppable_client, "a token ends the wait of a close for confirms") {
    const auto publisher = client.open_publisher();
    broker.block();
    blocking::batch{publisher}.publish(to_jobs, {}, "a");
    broker.wait_until([&] { return client.is_blocked(); });
    const auto fault = stop_when([&] { return client.is_blocked(); },
                                 [&] { return thrown_by([&] { publisher.close(token); }); });
    CHECK(fault.code() == cancelled);
    broker.unblock();
}

TEST_CASE_FIXTURE(stoppable_client, "a token ends the attempts to connect") {
    broker.stop();
    auto options = broker.options();
    options.connect.on_log = [&](log_level level, std::string_view, std::string_view) {
        if (level >= log_level::warning)
            source.request_stop();
    };
    const auto connect = [&] { return blocking::client{options, {}, {patience, token}}; };
    CHECK(thrown_by(connect).code() == cancelled);
    CHECK(thrown_by(connect).code() == cancelled); // the token has already stopped
}

TEST_CASE_FIXTURE(stoppable_client, "a token ends a task's call, and only the wait of a get") {
    const auto queue = blocking::work_queue::open(client, "jobs", {.timeout = 1h}, token);
    const auto started = queue.start_call("a", {}, token);
    const auto call = [&] { return queue.call("b", {}, token); };
    CHECK(stop_when(has_ready(2), [&] { return thrown_by(call); }).code() == cancelled);
    CHECK(thrown_by(call).code() == cancelled);
    CHECK(thrown_by([&] { return started.get(token); }).code() == cancelled);
    CHECK(thrown_by([&] { return started.get(1ms); }).code() == errc::request_timed_out);
    CHECK_FALSE(started.wait_for(token));
    CHECK(thrown_by([&] { return blocking::work_queue::open(client, "jobs", {}, token); }).code() ==
          cancelled);
    CHECK(broker.bodies("jobs") == std::vector<std::string>{"a", "b"});
    CHECK(thrown_by([&] { return queue.call("c", {}, 50ms); }).code() == errc::call_timed_out);
}

TEST_CASE_FIXTURE(stoppable_client, "next returns nothing after the program's cancel or close") {
    broker.fill("jobs", {"a"});
    const auto consumer = client.open_consumer("jobs");
    broker.wait_until(has_ready(0));
    consumer.cancel();
    CHECK(consumer.ack(consumer.next().value()) == settle_result::sent);
    CHECK_FALSE(consumer.next());

    const auto closed = client.open_consumer("jobs");
    auto waiting = aside([&] { return closed.next(patience); });
    closed.close();
    CHECK_FALSE(waiting.get());
    CHECK_FALSE(closed.next());

    const auto cancelled_by_broker = client.open_consumer("jobs");
    broker.cancel_consumers("jobs");
    CHECK(thrown_by([&] { return cancelled_by_broker.next(); }).code() == errc::consumer_cancelled);

    const auto last = client.open_consumer("jobs");
    client.close();
    CHECK_FALSE(last.next());
}

TEST_CASE_FIXTURE(stoppable_client, "a token ends the run of a loop_client, which stays open") {
    loop_client loop{broker.options()};
    loop.consume("jobs", {}, [](const delivery&) {});
    stop_when([&] { return broker.stats("jobs").consumers == 1; }, [&] { loop.run(token); });
    CHECK_FALSE(loop.is_closed());
}

TEST_SUITE_END();

} // namespace
} // namespace taskwire::test
