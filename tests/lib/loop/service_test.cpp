#include <taskwire/loop_client.hpp>
#include <taskwire/testing.hpp>

#include "../blocking/support.hpp"

/// What a service needs of a `loop_client` on a bad day.
namespace taskwire::test {
namespace {

struct loop_service {
    loop_service() { broker.fill("jobs", {"a", "b", "c"}); }

    void start(loop_options settings = {}) {
        auto options = broker.options();
        options.connect.protocol.close_timeout = 10ms;
        options.connect.flush_timeout = 500ms;
        options.connect.protocol.request_timeout = request_timeout;
        options.connect.on_blocked = [this](bool state, auto) { is_blocked = state; };
        if (has_log)
            options.connect.on_log = [this](log_level, auto line, auto) { log.append(line); };
        settings.on_error = [this](const failure& fault) { errors.push_back(describe(fault)); };
        client = std::make_unique<loop_client>(options, settings);
    }
    void run_until(const std::function<bool()>& condition) {
        broker.wait_until([&] {
            try {
                client->dispatch();
            } catch (const std::domain_error&) {
                ++exception_count;
            }
            return condition();
        });
    }
    /// Starts a consumer that closes the client when it ends.
    loop_client::consumer_id consume_then_close() {
        return client->consume(
            "jobs", {}, [this](const delivery& job) { handled += job.body(); },
            [this](const failure& reason) {
                CHECK_FALSE(reason);
                client->close();
            });
    }
    void consume_failing_for(std::string_view bodies, std::uint16_t prefetch) {
        client->consume("jobs", {.prefetch_count = prefetch}, [this, bodies](const delivery& job) {
            if (bodies.find(job.body()) != std::string_view::npos)
                throw std::domain_error{"cannot parse"};
            handled += job.body();
            client->ack(job);
        });
    }

    testing::broker broker{20s};
    std::vector<std::string> errors;
    std::string log;
    std::string handled;
    int exception_count = 0;
    bool is_blocked = false;
    bool has_log = true;
    std::chrono::milliseconds request_timeout = 30s;
    std::unique_ptr<loop_client> client;
};

TEST_CASE_FIXTURE(loop_service, "cancel and close end during an outage") {
    const spec::queue::declare declaration{.queue = "jobs", .durable = true};
    SUBCASE("while the consumer opens") {
        broker.stop();
        start({.drain_timeout = 1h});
        client->cancel(consume_then_close());
    }
    SUBCASE("before its turn") {
        broker.stop();
        start({.drain_timeout = 1h});
        client->request(declaration);
        client->cancel(consume_then_close());
    }
    SUBCASE("behind a request") {
        start({.drain_timeout = 1h});
        const auto jobs = consume_then_close();
        run_until([&] { return !handled.empty(); });
        broker.stop();
        client->request(declaration);
        client->cancel(jobs);
    }
    CHECK_NOTHROW(run_until([&] { return client->is_closed(); }));
}

TEST_CASE_FIXTURE(loop_service, "cancel and close end during an alarm") {
    start({.drain_timeout = 10ms});
    const auto jobs = consume_then_close();
    broker.block();
    client->publish({.routing_key = "jobs"}, {}, "d");
    run_until([&] { return is_blocked; });
    SUBCASE("alone") {}
    SUBCASE("behind a request") {
        client->request(spec::queue::declare{.queue = "jobs", .durable = true});
    }
    client->cancel(jobs);
    CHECK_NOTHROW(run_until([&] { return client->is_closed(); }));
}

TEST_CASE_FIXTURE(loop_service, "by default an exception settles nothing, and is reported once") {
    start();
    consume_failing_for("ab", 3);
    run_until([&] { return !errors.empty() && broker.stats("jobs").acknowledged == 1; });
    CHECK(broker.stats("jobs").unacknowledged == 2);
    CHECK(exception_count == 2);
    broker.cancel_consumers("jobs");
    run_until([&] { return errors.size() == 2; });
    CHECK(errors[0].find("unsettled") != std::string::npos);
    CHECK(errors[1].find("the consumer of 'jobs' has ended") != std::string::npos);
}

TEST_CASE_FIXTURE(loop_service, "with on_throw a failing message does not block the others") {
    auto policy = on_throw::requeue;
    SUBCASE("requeue") {}
    SUBCASE("reject") {
        policy = on_throw::reject;
    }
    start({.on_throw = policy, .requeue_pause = 50ms});
    consume_failing_for("a", 1);
    run_until([&] { return handled == "bc"; });
    client.reset();
    broker.wait_until([&] { return broker.stats("jobs").unacknowledged == 0; });
    CHECK(broker.bodies("jobs").size() == (policy == on_throw::requeue ? 1 : 0));
    CHECK(exception_count == 0);
    CHECK(log.find("cannot parse") != std::string::npos);
}

TEST_CASE_FIXTURE(loop_service, "a failed message is reported, and outlasts an ack_up_to") {
    has_log = false;
    bool acks_last_first = false;
    SUBCASE("of an unsettled delivery") {}
    SUBCASE("of a settled one") {
        acks_last_first = true;
    }
    start({.on_throw = on_throw::requeue, .requeue_pause = 1h});
    client->consume("jobs", {.prefetch_count = 3}, [this, acks_last_first](const delivery& job) {
        if (job.body() == "b")
            throw std::domain_error{"cannot parse"};
        if (job.body() != "c")
            return;
        if (acks_last_first)
            client->ack(job);
        client->ack_up_to(job);
    });
    run_until([&] { return !errors.empty() && broker.stats("jobs").acknowledged >= 2; });
    CHECK(broker.stats("jobs").unacknowledged == 1);
    CHECK(errors[0] == "a handler has failed: cannot parse (the consumer of 'jobs')");
}

TEST_CASE_FIXTURE(loop_service, "a pause outlasts an alarm") {
    request_timeout = 2s;
    start({.publisher = {.confirm_timeout = 3s}});
    const auto jobs = consume_then_close();
    broker.block();
    client->publish({.routing_key = "jobs"}, {}, "d", [this](const auto&) { broker.unblock(); });
    run_until([&] { return is_blocked; });
    std::optional<failure> result;
    client->pause(jobs, [&](const failure& fault) { result = fault; });
    run_until([&] { return result.has_value(); });
    CHECK_FALSE(result.value());
    CHECK(broker.stats("jobs").consumers == 0);
}

TEST_CASE_FIXTURE(loop_service, "a missing exchange fails only the messages of its publisher") {
    start();
    const auto audit = client->open_publisher();
    for (int count = 0; count < 3; ++count) {
        audit.publish({.exchange = "missing"}, {}, "note", [](const publish_outcome&) {});
        client->publish({.routing_key = "jobs"}, {}, "order");
        client->open_publisher().publish({.routing_key = "jobs"}, {}, "order");
    }
    run_until([&] { return client->unconfirmed_count() == 0; });
    std::uint64_t confirmed_count = 0;
    client->read_counters([&](const counters& snapshot) { confirmed_count = snapshot.confirmed; });
    run_until([&] { return confirmed_count != 0; });
    CHECK(confirmed_count == 6);
    CHECK(errors.empty());
    client.reset();
    CHECK_THROWS_AS(audit.publish({}, {}, "late"), error);
}

TEST_CASE_FIXTURE(loop_service, "a client refuses every method of a transaction") {
    start();
    client->request(spec::tx::select{});
    client->request(spec::tx::commit{});
    client->request(spec::tx::rollback{});
    run_until([&] { return errors.size() == 3; });
    for (const std::string& each : errors)
        CHECK(each.find("would cover no message") != std::string::npos);
}

TEST_CASE_FIXTURE(loop_service, "a message that times out names the outage or the alarm") {
    start({.publisher = {.confirm_timeout = 1s, .on_loss = on_loss::report}});
    const auto publish = [&] {
        client->publish({.routing_key = "jobs"}, {}, "order");
        run_until([&] { return client->unconfirmed_count() == 0; });
    };
    publish();
    std::string cause = "no connection";
    SUBCASE("an outage") {
        broker.stop();
    }
    SUBCASE("an alarm") {
        broker.block();
        cause = "resource alarm";
    }
    publish(); // it may still be sent
    publish();
    CHECK_MESSAGE(errors.at(1).find(cause) != std::string::npos, errors.at(1));
}

} // namespace
} // namespace taskwire::test
