#include <lib/blocking/support.hpp>
#include <taskwire/work_queue.hpp>

#include "producers.hpp"
#include "services.hpp"

/// How `request_stop` limits the waits for confirms. No call here has a timeout of its own.
namespace taskwire::test {

TEST_SUITE("contract") {
    TEST_CASE_FIXTURE(alarmed_broker, "after a stop, all waits for confirms share flush_timeout") {
        options.connect.flush_timeout = 100ms;
        const blocking::client program{options, {.call_timeout = endless}};
        const auto tasks = blocking::work_queue::open(program, "jobs", {.timeout = 1h});
        const auto sender = program.open_publisher();
        const blocking::batch messages{program.open_publisher()};
        messages.publish({.routing_key = "jobs"}, {}, "before the stop");
        SUBCASE("in an alarm") {}
        SUBCASE("in an outage") {
            broker.stop();
        }
        program.request_stop();
        // With a timeout for each, these would outlast the test's patience.
        constexpr std::size_t later_count = 2 * patience / 100ms;
        take(aside([&] {
            for (std::size_t count = 0; count < later_count; ++count) {
                messages.publish({.routing_key = "jobs"}, {}, "later");
                CHECK(sender.publish({.routing_key = "jobs"}, {}, "later").retryable());
            }
            CHECK(thrown_by([&] { return tasks.submit("later"); }).code() ==
                  errc::request_timed_out);
        }));
        const auto failed = messages.wait();
        REQUIRE(failed.size() == 1 + later_count);
        CHECK(failed[0].outcome.text().contains("flush_timeout"));
    }

    TEST_CASE_FIXTURE(alarmed_broker, "a message that a stop gives up unread fails the close") {
        options.connect.flush_timeout = 1ms;
        options.connect.protocol.close_timeout = 1h; // the stop shortens it
        options.connect.on_log = [](log_level, std::string_view, std::string_view) {};
        const blocking::client program{options, {.call_timeout = endless}};
        const auto sender = program.open_publisher();
        const blocking::batch messages{sender};
        messages.publish({.routing_key = "jobs"}, {}, "unread");
        program.request_stop();
        CHECK_FALSE(sender.publish({.routing_key = "jobs"}, {}, "read").confirmed());
        CHECK(failure_text([&] { program.close(); }).contains("1 failed unnoticed"));
    }

    TEST_CASE_FIXTURE(alarmed_broker, "a stop does not limit the wait for a reply") {
        broker.unblock();
        options.connect.flush_timeout = 1s;
        const blocking::client program{options};
        const auto tasks = blocking::work_queue::open(program, "jobs", {.timeout = 1h});
        program.request_stop();
        auto result = aside([&] { return tasks.call("slow"); });
        CHECK(result.wait_for(1'500ms) == std::future_status::timeout);
        CHECK(program.open_publisher().publish({.routing_key = "jobs"}, {}, "").confirmed());
        tasks.close();
        CHECK(says(thrown_by([&] { return result.get(); }), "was submitted"));
    }

    TEST_CASE_FIXTURE(alarmed_broker, "a flush_timeout of zero does not fail the last publishes") {
        options.connect.flush_timeout = 0ms;
        const blocking::client program{options};
        const blocking::batch messages{program.open_publisher()};
        program.request_stop();
        messages.publish({.routing_key = "jobs"}, {}, "last");
        CHECK(thrown_by([&] { return messages.wait(50ms); }).code() == errc::request_timed_out);
        broker.unblock();
        CHECK(messages.wait().empty());
    }
}

} // namespace taskwire::test
