#include <stdexcept>

#include "services.hpp"
#include "watched_queue.hpp"

/// Messages that RabbitMQ 4's default delivery limit would discard.
namespace taskwire::test {
namespace {

bool has_default_limit(const watched_queue& jobs) {
    const auto properties = asio_api{jobs.broker.options()}.server_properties();
    return detail::version_of(properties) >= detail::broker_version{4, 0, 0};
}

bool mentions(std::string_view text, std::string_view words) {
    return text.find(words) != std::string_view::npos;
}

/// A test broker whose queue "jobs" has the message "tired" after so many requeues.
struct tired_message_broker : testing::broker {
    explicit tired_message_broker(int requeue_count = 15) : broker(patience) {
        declare_queue("jobs", quorum_queue);
        fill("jobs", {"tired"});
        auto unsaving = options();
        unsaving.connect.save_at_delivery_limit = false;
        const blocking::client client{unsaving};
        for (int count = 0; count < requeue_count; ++count)
            client.reject(client.request(spec::basic::get{"jobs"}).message, /*requeue=*/true);
    }
    client_options silent_options() const {
        auto result = options();
        result.connect.on_log = [](auto...) {};
        return result;
    }
};

TEST_SUITE("contract") {
    TEST_CASE_TEMPLATE("a message is saved after 15 requeues, and the program never sees it", Api,
                       asio_api, blocking_api, loop_api) {
        for (const bool fetches : {false, true}) {
            watched_queue jobs;
            if (!has_default_limit(jobs))
                return;
            jobs.fill_with_requeued(jobs.queue, {"twin", "twin", "twin"}, 15);
            jobs.fill(jobs.queue, {"fresh"});
            Api program{jobs.program_options()};
            if (!fetches)
                program.consume(jobs.queue, {});
            const auto first = fetches ? program.get(jobs.queue) : next_of(program);
            CHECK(first.body() == "fresh");
            program.ack(first);
            program.close();

            CHECK(mentions(jobs.errors.await(3).back(), "saved a message in '" + jobs.failed));
            jobs.await_count(jobs.failed, 3);
            const auto copy = jobs.client.request(spec::basic::get{jobs.failed}).message;
            CHECK(copy.body() == "twin");
            CHECK(copy.properties().message_id == "id");
            CHECK(copy.headers().get<std::string_view>("task-error") == "limit: requeued 15 times");
            CHECK(copy.headers().get<std::string_view>("task-queue") == jobs.queue);
            CHECK(copy.delivery_count() == 0);
            CHECK(jobs.count_of(jobs.queue) == 0);
        }
    }

    TEST_CASE_TEMPLATE("nothing is saved below the limit, or if the program has chosen otherwise",
                       Api, asio_api, blocking_api, loop_api) {
        const auto check_handed_over = [](int count, const table& arguments, bool consumer_saves,
                                          bool client_saves) {
            watched_queue jobs{table{arguments}.append("x-queue-type", "quorum")};
            jobs.fill_with_requeued(jobs.queue, {"job"}, count);
            auto options = jobs.program_options();
            options.connect.save_at_delivery_limit = client_saves;
            Api program{options};
            program.declare(jobs.declaration());
            program.consume(jobs.queue, {.save_at_delivery_limit = consumer_saves});
            CHECK(std::cmp_equal(next_of(program).delivery_count(), count));
            program.close();
            CHECK_FALSE(jobs.has_failed_queue());
        };
        check_handed_over(14, {}, true, true);
        check_handed_over(20, {}, false, true);
        check_handed_over(20, {}, true, false);
        check_handed_over(20, {{"x-delivery-limit", 20}}, true, true);
        check_handed_over(20, {{"x-dead-letter-exchange", "amq.fanout"}}, true, true);
    }

    TEST_CASE_TEMPLATE("a higher limit that the client does not know is cut short", Api, asio_api,
                       blocking_api, loop_api) {
        watched_queue jobs{{{"x-queue-type", "quorum"}, {"x-delivery-limit", 100}}};
        if (!has_default_limit(jobs))
            return;
        jobs.fill_with_requeued(jobs.queue, {"job"}, 25);
        Api program{jobs.program_options()};
        program.consume(jobs.queue, {});
        jobs.await_count(jobs.failed, 1);
        program.close();
        CHECK(jobs.drain(jobs.queue).empty());
    }

    TEST_CASE_TEMPLATE("a saved message is still dead-lettered, and its next consumer gets it", Api,
                       asio_api, blocking_api, loop_api) {
        watched_queue dead;
        if (!has_default_limit(dead))
            return;
        const auto source = dead.new_queue({{"x-queue-type", "quorum"},
                                            {"x-dead-letter-exchange", ""},
                                            {"x-dead-letter-routing-key", dead.queue}});
        const auto failed = dead.declared.emplace_back(dead.new_name());
        dead.fill_with_requeued(source, {"job"}, 15);
        Api saving{dead.program_options()};
        saving.consume(source, {.failed_queue = failed});
        Api program{dead.program_options()};
        program.consume(dead.queue, {});
        const auto letter = next_of(program);
        CHECK(letter.body() == "job");
        CHECK(dead.drain(failed) == texts{"job"});

        program.reject(letter, /*requeue=*/true);
        for (int count = dead.broker.is_at_least_4_3() ? 17 : 1; count < 18; ++count)
            program.reject(next_of(program), /*requeue=*/true);
        CHECK(dead.take_all(dead.failed, 1) == texts{"job"});
    }

    TEST_CASE("a message in a retry loop of dead-letter exchanges is not saved <blocking>") {
        watched_queue jobs;
        if (!has_default_limit(jobs))
            return;
        const auto queue = jobs.declared.emplace_back(jobs.new_name());
        jobs.failed = jobs.declared.emplace_back(queue + ".failed");
        const table loop{{"x-queue-type", "quorum"},
                         {"x-dead-letter-exchange", ""},
                         {"x-dead-letter-routing-key", queue}};
        jobs.client.request(spec::queue::declare{.queue = queue, .arguments = loop});
        jobs.fill(queue, {"job"});
        const blocking::client client{jobs.program_options()};
        const auto source = client.open_consumer(queue);
        for (int round = 0; round < 25; ++round)
            source.reject(take(source), /*requeue=*/false);
        source.ack(take(source));
        client.close();
        CHECK_FALSE(jobs.has_failed_queue());
    }

    TEST_CASE("a stale count neither saves its message nor ends the saving <blocking>") {
        watched_queue jobs;
        if (!has_default_limit(jobs))
            return;
        jobs.fill(jobs.queue, {"moved"}, {.headers = table{{"x-delivery-count", 21}}});
        const blocking::client client{jobs.program_options()};
        const auto source = client.open_consumer(jobs.queue);
        source.nack(take(source), /*requeue=*/true);
        for (int count = jobs.broker.is_at_least_4_3() ? 0 : 1; count < 14; ++count)
            source.reject(take(source), /*requeue=*/true);
        CHECK_FALSE(jobs.has_failed_queue());
        source.reject(take(source), /*requeue=*/true);
        CHECK(jobs.take_all(jobs.failed, 1) == texts{"moved"});
    }

    TEST_CASE("open_consumer returns when the first messages are saved <blocking>") {
        watched_queue jobs;
        if (!has_default_limit(jobs))
            return;
        jobs.fill_with_requeued(jobs.queue, {"0", "1", "2"}, 15);
        jobs.await_count(jobs.queue, 3);
        const blocking::client client{jobs.program_options()};
        const auto source = client.open_consumer(jobs.queue, {.prefetch_count = 3});
        if (client.read_counters().delivered == 3) // a busy broker can answer before it delivers
            CHECK(jobs.count_of(jobs.failed) == 3);
    }

    TEST_CASE("a failed queue cannot be the consumer's own") {
        const tired_message_broker broker{0};
        const blocking::client client{broker.options()};
        CHECK_THROWS_WITH(static_cast<void>(client.open_consumer("jobs", {.failed_queue = "jobs"})),
                          doctest::Contains{"must name another queue"});
    }

    TEST_CASE_TEMPLATE("a count that was copied into a classic queue does not loop", Api, asio_api,
                       blocking_api, loop_api) {
        // The broker's refusal is too short to show the type of a queue with a long name.
        for (const std::size_t padding : {0U, 150U}) {
            watched_queue jobs{{}};
            if (!has_default_limit(jobs))
                return;
            const auto queue = jobs.queue + std::string(padding, 'x');
            jobs.declared.insert(jobs.declared.end(), {queue, queue + ".failed"});
            jobs.client.request(spec::queue::declare{.queue = queue});
            jobs.fill(queue, {"job"}, {.headers = table{{"x-delivery-count", 20}}});
            Api program{jobs.program_options()};
            program.consume(queue, {});
            program.reject(next_of(program), /*requeue=*/true);
            if (padding == 0 || jobs.broker.is_at_least_4_3()) {
                program.ack(next_of(program));
                CHECK(jobs.count_of(queue + ".failed") == 0);
            } else {
                jobs.await_count(queue + ".failed", 1);
            }
            program.close();
            CHECK(jobs.count_of(queue) == 0);
        }
    }

    TEST_CASE_TEMPLATE("a message whose copy is refused goes to the program, and is not discarded",
                       Api, asio_api, blocking_api, loop_api) {
        for (const bool fetches : {false, true}) {
            watched_queue jobs;
            if (!has_default_limit(jobs))
                return;
            jobs.refuse_copies();
            jobs.fill_with_requeued(jobs.queue, {"job"}, 20);
            Api program{jobs.program_options()};
            if (!fetches)
                program.consume(jobs.queue, {});
            const auto next = [&] { return fetches ? program.get(jobs.queue) : next_of(program); };
            for (int round = 0; round < (fetches ? 1 : 3); ++round) {
                const auto job = next();
                CHECK(job.body() == "job");
                CHECK(job.delivery_count() == 20);
                if (!fetches)
                    program.reject(job, /*requeue=*/true);
            }
            program.close();
            CHECK(mentions(jobs.errors.await(1).front(), "cannot save a message"));
            if (jobs.broker.is_at_least_4_3())
                jobs.await_count(jobs.queue, 1);
            else
                CHECK(mentions(jobs.errors.await(2).back(), "may be lost"));
        }
    }

    TEST_CASE_TEMPLATE("a dead letter goes to the program, and is saved if it goes back", Api,
                       asio_api, blocking_api, loop_api) {
        for (const bool cancels : {false, true}) {
            watched_queue jobs;
            if (!jobs.broker.is_at_least_4_3())
                return;
            jobs.fill_with_dead_letters({"0", "1", "2", "3", "4", "5", "6", "7"});
            Api program{jobs.program_options()};
            program.consume(jobs.queue, {.prefetch_count = 3});
            const auto first = next_of(program);
            const auto second = next_of(program);
            const auto third = next_of(program);
            program.nack_up_to(second, /*requeue=*/true);
            jobs.await_count(jobs.failed, 2);
            program.ack(third); // the broker sends another, which the program never takes
            if (cancels)
                program.cancel();
            program.close();

            auto kept = jobs.drain(jobs.failed);
            for (const auto& body : jobs.drain(jobs.queue))
                kept.push_back(body);
            std::ranges::sort(kept);
            CHECK(kept == texts{"0", "1", "3", "4", "5", "6", "7"});
        }
    }

    TEST_CASE("a delivery for which the destructor waits keeps its attempts <loop>") {
        watched_queue jobs;
        if (!jobs.broker.is_at_least_4_3())
            return;
        jobs.fill_with_dead_letters({"dead"});
        jobs.fill(jobs.queue, {"seen", "unseen"});
        {
            loop_api program{jobs.program_options()};
            program.declare(jobs.declaration());
            program.consume(jobs.queue, {.prefetch_count = 1});
            program.ack(next_of(program));
            const auto last = next_of(program);
            program.consumer_tag(); // a round trip, after which the consumer awaits a delivery
            program.ack(last);
        }
        const auto unseen = take(jobs.client.open_consumer(jobs.queue));
        CHECK(unseen.body() == "unseen");
        CHECK(unseen.headers().get<int>("x-delivery-count").value_or(0) == 0);
    }

    TEST_CASE_TEMPLATE("a dead letter's count does not end the saving", Api, asio_api, blocking_api,
                       loop_api) {
        watched_queue jobs;
        if (!has_default_limit(jobs))
            return;
        jobs.fill_with_dead_letters({"dead"});
        Api program{jobs.program_options()};
        program.consume(jobs.queue, {});
        program.ack(next_of(program));
        jobs.fill(jobs.queue, {"job"});
        for (int count = 0; count < 15; ++count)
            program.reject(next_of(program), /*requeue=*/true);
        CHECK(jobs.take_all(jobs.failed, 1) == texts{"job"});
        program.close();
    }

    TEST_CASE_TEMPLATE("a dead letter is retried in place", Service, asio_service, blocking_service,
                       loop_service) {
        watched_queue jobs;
        if (!jobs.broker.is_at_least_4_3())
            return;
        jobs.fill_with_dead_letters({"0", "1"});
        journal calls;
        Service program{jobs.program_options(), {.requeue_pause = 1ms}};
        program.start(jobs.queue, {}, [&](const delivery& job) {
            if (calls.add(job.body()) < 3 || job.body() == "1")
                throw std::runtime_error{"the database is down"};
        });
        const auto seen = calls.await(6);
        program.stop();
        CHECK(texts(seen.begin(), seen.begin() + 6) == texts{"0", "0", "0", "1", "1", "1"});
        CHECK(jobs.take_all(jobs.failed, 1) == texts{"1"});
    }

    TEST_CASE("a plain connection saves on its own channels, and its close waits for that") {
        watched_queue jobs;
        if (!jobs.broker.is_at_least_4_3())
            return;
        jobs.fill_with_dead_letters({"0", "1"});
        client_thread thread;
        const auto link = take(
            connection::connect(thread.executor(), jobs.program_options().connect, use_future));
        const auto letters =
            take(consumer::open(link, jobs.queue, {.prefetch_count = 2}, use_future));
        CHECK(take(letters.next(use_future)).body() == "0");
        take(link.close(use_future));
        CHECK(jobs.drain(jobs.failed) == texts{"0", "1"});
    }

    TEST_CASE_TEMPLATE("an alarm delays a copy, but neither other messages nor their settlements",
                       Api, asio_api, blocking_api, loop_api) {
        tired_message_broker broker;
        broker.fill("jobs", {"fresh"});
        broker.block();
        Api program{broker.silent_options()};
        program.consume("jobs", {});
        const auto job = next_of(program);
        CHECK(job.body() == "fresh");
        program.ack(job);
        broker.wait_until([&] { return broker.stats("jobs").acknowledged == 1; });
        CHECK_FALSE(program.is_blocked());
        broker.unblock();
        program.close();
        CHECK(broker.bodies("jobs.failed") == texts{"tired"});
    }

    TEST_CASE("no consumer of a client hands over anything while a copy is on its way") {
        tired_message_broker broker;
        broker.fill("jobs", {"fresh"});
        broker.fill("mails", {"mail"});
        broker.block();
        const blocking::client client{broker.silent_options()};
        const auto mails = client.open_consumer("mails");
        const auto jobs = client.open_consumer("jobs", {.prefetch_count = 2}, 200ms);
        broker.wait_until([&] { return broker.stats("jobs").unacknowledged == 2; });
        CHECK_FALSE(jobs.next_within(100ms));
        CHECK_FALSE(mails.next_within(0ms));
        broker.unblock();
        CHECK(take(mails).body() == "mail");
        CHECK(take(jobs).body() == "fresh");
        CHECK(broker.bodies("jobs.failed") == texts{"tired"});
    }

    TEST_CASE("from a count of 18 on, the hold outlasts its three seconds, and says so") {
        tired_message_broker broker{18};
        broker.fill("jobs", {"fresh"});
        broker.block();
        journal warnings;
        auto options = broker.options();
        options.connect.on_log = [&](log_level, std::string_view text, std::string_view) {
            if (mentions(text, "not confirmed yet"))
                warnings.add(text);
        };
        const blocking::client client{options};
        const auto jobs = client.open_consumer("jobs", {.prefetch_count = 2});
        CHECK(mentions(warnings.await(1).front(), "all consumers of this client wait"));
        CHECK_FALSE(jobs.next_within(100ms));
        broker.unblock();
        CHECK(take(jobs).body() == "fresh");
    }

    TEST_CASE("a close that cannot wait for a copy keeps the message in its queue") {
        tired_message_broker broker{20};
        broker.block();
        auto options = broker.silent_options();
        options.connect.flush_timeout = 50ms;
        const blocking::client client{options};
        const auto jobs = client.open_consumer("jobs", {.on_close = on_close::keep_order});
        broker.wait_until([&] { return broker.has_queue("jobs.failed"); });
        client.close();
        broker.wait_for_messages("jobs");
    }

    TEST_CASE("a copy outlasts a restart that discards its message") {
        tired_message_broker broker{20};
        broker.block();
        const blocking::client client{broker.silent_options()};
        const auto jobs = client.open_consumer("jobs");
        broker.wait_until([&] { return broker.has_queue("jobs.failed"); });
        broker.drop_connections();
        broker.stop();
        broker.unblock();
        broker.start();
        broker.wait_for_messages("jobs.failed");
        CHECK(broker.is_drained("jobs"));
    }

    TEST_CASE("the last handle and a destructor wait for the copies") {
        const auto check_end = [](const auto& run_program) {
            watched_queue jobs;
            if (!jobs.broker.is_at_least_4_3())
                return;
            jobs.fill_with_dead_letters({"0"});
            run_program(jobs);
            CHECK(jobs.drain(jobs.failed) == texts{"0"});
        };
        check_end([](watched_queue& jobs) {
            take(blocking::client{jobs.program_options()}.open_consumer(jobs.queue));
        });
        check_end(
            [](watched_queue& jobs) { blocking_api{jobs.program_options()}.get(jobs.queue); });
        check_end([](watched_queue& jobs) {
            loop_api program{jobs.program_options()};
            program.consume(jobs.queue, {});
            next_of(program);
        });
    }
}

} // namespace
} // namespace taskwire::test
