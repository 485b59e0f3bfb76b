#include <commands/worker/scheduler/lease_course.hpp>

#include <doctest/doctest.h>

namespace taskwire::tools::scheduling {

using namespace std::chrono_literals;
using what_next = action::lease_operation;

namespace {

/// A lease of 30 s, and a broker that answers as it is told.
struct course {
    lease_course lease{30s};
    time_point now{1h};

    std::optional<what_next> next() {
        const auto order = lease.next(now);
        return order ? std::optional(order->operation) : std::nullopt;
    }
    /// Its first copy is confirmed.
    void hold() {
        REQUIRE(next() == what_next::declare);
        lease.answer({.queue = "a"}, now);
        REQUIRE(next() == what_next::publish);
        lease.answer({}, now);
        REQUIRE(lease.held_in() == "a");
    }
};

} // namespace

TEST_SUITE("the course of a lease") {
    TEST_CASE("declares a queue, publishes, and renews after a third of the time") {
        course one;
        one.hold();
        CHECK(one.lease.next_at() == one.now + 10s);
        CHECK_FALSE(one.next());
        one.now += 10s;
        CHECK(one.next() == what_next::publish);
        one.lease.answer({}, one.now);
        CHECK(one.next() == what_next::take_oldest);
        one.lease.answer({.turn = 1}, one.now);
        CHECK(one.lease.next_at() == one.now + 10s);
    }

    TEST_CASE("gives one order at a time") {
        course one;
        CHECK(one.next() == what_next::declare);
        CHECK(one.lease.is_under_way());
        CHECK_FALSE(one.next());
    }

    TEST_CASE("waits longer after each failure, and removes the queues that it has left") {
        course one;
        for (const auto pause : {100ms, 200ms, 400ms}) {
            REQUIRE(one.next() == what_next::declare);
            one.lease.answer({.has_failed = true, .queue = "maybe"}, one.now);
            CHECK(one.lease.next_at() == one.now + pause);
            one.now += pause;
        }
        CHECK(one.lease.queues().size() == 3);
    }

    TEST_CASE("is lost when nobody has renewed it in time") {
        course one;
        one.hold();
        one.now += 30s;
        CHECK_FALSE(one.next());
        CHECK(one.lease.is_lost());
        CHECK(one.lease.queues() == std::vector<std::string>{"a"});
    }
}

} // namespace taskwire::tools::scheduling
