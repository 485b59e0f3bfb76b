#include <doctest/doctest.h>

#include <stdexcept>

#include "recovering.hpp"

/// Retries in a queue that has a consumer timeout.
namespace taskwire::test {
namespace {

void always_fail(const delivery& /*message*/) {
    throw std::runtime_error{"the database is down"};
}

void deliver_after_failures(recovering& program, std::uint16_t channel, int failure_count) {
    const table headers{{"x-delivery-count", failure_count}};
    program.far.send_message(channel, spec::basic::deliver{"ctag", 1, true, "", "jobs"},
                             {.headers = headers}, "task");
}

TEST_SUITE("consumer") {
    TEST_CASE("a grown pause ends within half of a declared consumer timeout") {
        recovering program;
        const table arguments{{"x-consumer-timeout", 100}};
        program.request(
            spec::queue::declare{.queue = "jobs", .durable = true, .arguments = arguments},
            spec::queue::declare_ok{"jobs", 0, 0});
        auto opening = program.near.open_consumer("jobs", {.prefetch_count = 2}, use_future);
        const auto channel = program.far.open_channel();
        program.start_consumer(channel);
        auto running = take(std::move(opening)).run(always_fail, {}, use_future);
        deliver_after_failures(program, channel, 10); // a pause of 50 s would time the test out
        CHECK(program.far.expect<spec::basic::reject>()->requeue);
        program.far.send(channel, spec::basic::cancel{"ctag"});
        CHECK(failure_of(std::move(running)).code() == errc::consumer_cancelled);
    }

    TEST_CASE("if a deferred message times out, the error names the remedy") {
        recovering program;
        auto running = program.consume("jobs").run(always_fail, {}, use_future);
        deliver_after_failures(program, 1, 10);
        program.far.expect<spec::basic::consume>(); // the deferral has used up the prefetch
        program.far.send(1, spec::channel::close{406, "acknowledgement timed out", 0, 0});
        const auto fault = failure_of(std::move(running));
        CHECK(fault.code() == reply_code::precondition_failed);
        CHECK(std::string_view{fault.what()}.starts_with("acknowledgement timed out"));
        CHECK(std::string_view{fault.what()}.find("x-consumer-timeout") != std::string_view::npos);
    }
}

} // namespace
} // namespace taskwire::test
