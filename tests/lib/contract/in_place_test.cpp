#include <stdexcept>

#include "services.hpp"
#include "watched_queue.hpp"

/// Retries that keep a message with its handler, and what ends them.
namespace taskwire::test {
namespace {

const table single_active{{"x-queue-type", "quorum"}, {"x-single-active-consumer", true}};

/// A handler that fails for the message "bad", until it has had it `failure_count` times.
message_handler failing(journal& calls, std::ptrdiff_t failure_count = 1'000'000) {
    return [&calls, failure_count](const delivery& job) {
        if (calls.add(job.body()) <= failure_count && job.body() == "bad")
            throw std::runtime_error{"the database\nis down"};
    };
}

TEST_SUITE("contract") {
    TEST_CASE_TEMPLATE("where the order matters, a failure does not change it", Service,
                       asio_service, blocking_service, loop_service) {
        for (const bool is_declared : {true, false})
            for (const std::uint16_t prefetch : {std::uint16_t{1}, std::uint16_t{10}}) {
                watched_queue jobs{is_declared ? single_active : table{}};
                jobs.fill(jobs.queue, {"0", "bad", "2", "3"});
                journal calls;
                Service program{jobs.program_options(), {.requeue_pause = 1ms}};
                program.declare(jobs.declaration());
                program.start(
                    jobs.queue,
                    {.prefetch_count = prefetch,
                     .on_close = is_declared ? on_close::automatic : on_close::keep_order},
                    failing(calls, 3));
                CHECK(calls.await(7) == texts{"0", "bad", "bad", "bad", "bad", "2", "3"});
                program.stop();
            }
    }

    TEST_CASE_TEMPLATE("at a stop, a failing message goes back in front of those behind it",
                       Service, asio_service, blocking_service, loop_service) {
        watched_queue jobs{single_active};
        jobs.fill(jobs.queue, {"bad", "1", "2"});
        journal calls;
        {
            Service program{jobs.program_options(), {.requeue_pause = 1h}};
            program.declare(jobs.declaration());
            program.start(jobs.queue, {.prefetch_count = 3}, failing(calls));
            calls.await(1);
            jobs.await_count(jobs.queue, 0);
            program.stop();
        }
        CHECK(calls.await(1) == texts{"bad"});
        jobs.await_count(jobs.queue, 3);
        const auto standby = jobs.client.open_consumer(jobs.queue, {.prefetch_count = 3});
        for (const auto* body : {"bad", "1", "2"})
            CHECK(take(standby).body() == body);
    }

    TEST_CASE_TEMPLATE("before its timeout, a failing message goes back with those behind it",
                       Service, asio_service, blocking_service, loop_service) {
        watched_queue jobs;
        if (!jobs.broker.is_at_least_4_3())
            return;
        jobs.fill(jobs.queue, {"bad", "1"});
        journal calls;
        const table timeout{{"x-consumer-timeout", 2'000}};
        Service program{jobs.program_options(), {.requeue_pause = 1h, .attempts_max = 2}};
        program.start(jobs.queue, {.prefetch_count = 2, .arguments = timeout},
                      [&, handler = failing(calls)](const delivery& job) {
                          CHECK(job.redelivered() == !calls.await(0).empty());
                          handler(job);
                      });
        CHECK(calls.await(3) == texts{"bad", "bad", "1"});
        program.stop();
        CHECK(jobs.take_all(jobs.failed, 1) == texts{"bad"});
    }

    TEST_CASE_TEMPLATE("after attempts_max, a message moves to the failed queue", Service,
                       asio_service, blocking_service, loop_service) {
        for (const std::string queue_type : {"classic", "quorum"})
            for (const bool no_ack : {false, true}) {
                watched_queue jobs{{{"x-queue-type", queue_type}}};
                jobs.fill(jobs.queue, {"bad", "1"});
                journal calls;
                {
                    Service program{jobs.program_options(),
                                    {.requeue_pause = 1ms, .attempts_max = 3}};
                    program.start(jobs.queue, {.no_ack = no_ack}, failing(calls));
                    CHECK(calls.await(4) == texts{"bad", "bad", "bad", "1"});
                    program.stop();
                }
                const auto copy = jobs.client.request(spec::basic::get{jobs.failed});
                REQUIRE_FALSE(copy.empty);
                const auto headers = copy.message.headers();
                CHECK(copy.message.body() == "bad");
                CHECK(headers.get<std::string_view>("task-error") ==
                      "exception: the database?is down");
                CHECK(headers.get<int>("task-attempt") == 3);
                CHECK(jobs.count_of(jobs.queue) == 0);
            }
    }

    TEST_CASE_TEMPLATE("the stored text of an exception has no password", Service, asio_service,
                       blocking_service, loop_service) {
        watched_queue jobs;
        jobs.fill(jobs.queue, {"job"});
        Service program{jobs.program_options(), {}};
        program.start(jobs.queue, {}, [](const delivery&) {
            throw permanent_error{
                "cannot reach postgres://app:secret@db/orders?password=secret&ssl"};
        });
        jobs.await_count(jobs.failed, 1);
        program.stop();
        const auto copy = jobs.client.request(spec::basic::get{jobs.failed});
        CHECK(copy.message.headers().get<std::string_view>("task-error") ==
              "exception: cannot reach postgres://app:***@db/orders?password=***&ssl");
    }

    TEST_CASE_TEMPLATE("a named queue that is temporary gets no failed queue", Service,
                       asio_service, blocking_service, loop_service) {
        for (const bool is_exclusive : {true, false}) {
            watched_queue jobs;
            const auto queue = jobs.queue + ".temporary";
            jobs.failed = queue + ".failed";
            journal calls;
            Service program{jobs.program_options(), {.attempts_max = 1}};
            program.declare(
                {.queue = queue, .exclusive = is_exclusive, .auto_delete = !is_exclusive});
            program.start(queue, {}, failing(calls));
            const auto sender = jobs.client.open_publisher();
            const auto deadline = std::chrono::steady_clock::now() + patience;
            while (!sender.publish({.routing_key = queue}, {}, "bad").confirmed()) // until declared
                REQUIRE(std::chrono::steady_clock::now() < deadline);
            jobs.fill(queue, {"good"});
            CHECK(calls.await(2) == texts{"bad", "good"});
            program.stop();
            CHECK_FALSE(jobs.has_failed_queue());
        }
    }

    TEST_CASE_TEMPLATE("a permanent error and a declared limit end the retries too", Service,
                       asio_service, blocking_service, loop_service) {
        for (const bool is_permanent : {true, false})
            for (const bool has_dead_letters : {true, false}) {
                watched_queue dead;
                table arguments{single_active};
                arguments.append("x-delivery-limit", 2);
                if (has_dead_letters)
                    arguments.append("x-dead-letter-exchange", "")
                        .append("x-dead-letter-routing-key", dead.queue);
                const auto queue = dead.new_queue(arguments);
                dead.declared.push_back(queue + ".failed");
                dead.fill(queue, {"bad", "1"});
                journal calls;
                Service program{dead.program_options(), {.requeue_pause = 1ms}};
                program.declare({.queue = queue, .arguments = arguments});
                program.start(queue, {}, [&, handler = failing(calls)](const delivery& job) {
                    if (is_permanent && job.body() == "bad" && calls.add("bad") != 0)
                        throw permanent_error{"not JSON"};
                    handler(job);
                });
                const auto expected = is_permanent ? texts{"bad", "1"} : texts{"bad", "bad", "1"};
                CHECK(calls.await(expected.size()) == expected);
                program.stop();
                CHECK(dead.take_all(has_dead_letters ? dead.queue : queue + ".failed", 1) ==
                      texts{"bad"});
            }
    }

    TEST_CASE_TEMPLATE("a message that cannot move to the failed queue stays in its own", Service,
                       asio_service, blocking_service, loop_service) {
        watched_queue jobs{{}};
        jobs.refuse_copies();
        jobs.fill(jobs.queue, {"bad"});
        journal calls;
        {
            Service program{jobs.program_options(), {.requeue_pause = 1ms, .attempts_max = 1}};
            program.start(jobs.queue, {}, failing(calls));
            calls.await(3);
            program.stop();
        }
        CHECK(jobs.errors.await(1).size() == 1);
        CHECK(jobs.take_all(jobs.queue, 1) == texts{"bad"});
    }

    TEST_CASE_TEMPLATE("such a message does not hold up the others", Service, asio_service,
                       blocking_service, loop_service) {
        watched_queue jobs{{}};
        jobs.refuse_copies();
        jobs.fill(jobs.queue, {"bad", "good"});
        journal calls;
        Service program{jobs.program_options(), {.requeue_pause = 1ms, .attempts_max = 1}};
        program.start(jobs.queue, {}, failing(calls));
        for (std::size_t count = 1; std::ranges::count(calls.await(count), "good") == 0; ++count)
            REQUIRE(count < 100);
        program.stop();
    }

    TEST_CASE("a delivery that fails after its consumer has ended is requeued") {
        watched_queue jobs{{}};
        jobs.fill(jobs.queue, {"job"});
        const blocking::client client{jobs.program_options()};
        const auto consumer = client.open_consumer(jobs.queue);
        consumer.run([&](const delivery&) {
            consumer.cancel();
            throw std::runtime_error{"the database is down"};
        });
        CHECK(jobs.take_all(jobs.queue, 1) == texts{"job"});
    }
}

} // namespace
} // namespace taskwire::test
