#include <common/task_format/format.hpp>
#include <taskwire/detail/broker/broker_version.hpp>

#include <doctest/doctest.h>

using namespace taskwire::tools;
using namespace std::chrono_literals;
using taskwire::table;
using taskwire::detail::facts_for;

TEST_CASE("a work queue dead-letters to its failed queue") {
    const auto quorum = plan_work_queue("mails", queue_type::quorum, "mails.failed");
    CHECK(quorum.name() == "mails");
    CHECK(quorum.arguments() == table{{"x-queue-type", "quorum"},
                                      {"x-dead-letter-exchange", ""},
                                      {"x-dead-letter-routing-key", "mails.failed"},
                                      {"x-dead-letter-strategy", "at-least-once"},
                                      {"x-overflow", "reject-publish"}});
}

TEST_CASE("a classic queue has no at-least-once dead-lettering") {
    const auto classic = plan_work_queue("mails", queue_type::classic, "trash");
    CHECK(classic.arguments() == table{{"x-queue-type", "classic"},
                                       {"x-dead-letter-exchange", ""},
                                       {"x-dead-letter-routing-key", "trash"},
                                       {"x-overflow", "reject-publish"}});
}

TEST_CASE("a failed queue drops nothing, and has no delivery limit where that can be said") {
    CHECK(failed_queue_of("mails") == "mails.failed");
    const auto limited_by = [](std::optional<int> limit) {
        table arguments{{"x-queue-type", "quorum"}};
        if (limit)
            arguments.append("x-delivery-limit", *limit);
        return arguments.append("x-dead-letter-exchange", "")
            .append("x-dead-letter-routing-key", "mails.failed.dropped")
            .append("x-dead-letter-strategy", "at-least-once")
            .append("x-overflow", "reject-publish");
    };
    CHECK(plan_failed_queue("mails.failed", facts_for({})).arguments() == limited_by({}));
    CHECK(plan_failed_queue("mails.failed", facts_for({3, 10, 8})).arguments() == limited_by({}));
    CHECK(plan_failed_queue("mails.failed", facts_for({3, 13, 7})).arguments() == limited_by({}));
    CHECK(plan_failed_queue("mails.failed", facts_for({4, 0, 0})).arguments() == limited_by(-1));
    CHECK(plan_failed_queue("mails.failed", facts_for({4, 3, 6})).arguments() == limited_by(-1));
}

TEST_CASE("a rung gives its tasks back to the queue, and never expires") {
    const auto rung = plan_retry_queue("mails", 10s);
    CHECK(rung.name() == "mails.retry.10000");
    CHECK(rung.arguments() == table{{"x-queue-type", "quorum"},
                                    {"x-message-ttl", 10'000LL},
                                    {"x-dead-letter-exchange", ""},
                                    {"x-dead-letter-routing-key", "mails"},
                                    {"x-dead-letter-strategy", "at-least-once"},
                                    {"x-overflow", "reject-publish"}});
}

TEST_CASE("a lease gives its task back to the queue, like a rung") {
    const auto lease = plan_lease("mails", "1-2", 10s);
    CHECK(lease.name() == "mails.lease.1-2");
    CHECK(lease.arguments() == plan_retry_queue("mails", 10s).arguments());
}

TEST_CASE("only a lease of the same queue is taken for one") {
    CHECK(is_lease_of("mails", "mails.lease.1-2"));
    CHECK_FALSE(is_lease_of("mails", "mails"));
    CHECK_FALSE(is_lease_of("mails", "mails.failed"));
    CHECK_FALSE(is_lease_of("mails", "more.mails.lease.1-2"));
    CHECK_FALSE(is_lease_of("mails", ""));
}

TEST_CASE("there is one rung for each time, the shortest first") {
    const auto rungs = plan_retry_queues("q", {1min, 1s, 60s, 250ms});
    REQUIRE(rungs.size() == 3);
    CHECK(rungs[0].name() == "q.retry.250");
    CHECK(rungs[1].name() == "q.retry.1000");
    CHECK(rungs[2].name() == "q.retry.60000");
    CHECK(plan_retry_queues("q", {}).empty());
}

TEST_CASE("a name that AMQP cannot carry is refused") {
    const std::string longest(255 - std::string_view{".retry.1000"}.size(), 'q');
    CHECK(plan_retry_queue(longest, 1s).name().size() == 255);
    CHECK_THROWS_WITH_AS(
        plan_retry_queue(longest, 10s),
        ("the name of queue '" + longest + ".retry.10000' has 256 bytes; AMQP allows 255").c_str(),
        queue_name_error);
}
