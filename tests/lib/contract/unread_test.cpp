#include <lib/blocking/captured_stderr.hpp>
#include <lib/testing/site.hpp>
#include <taskwire/work_queue.hpp>

#include "producers.hpp"

/// What becomes of a failure that the program does not read.
namespace taskwire::test {
namespace {

/// A test broker that nacks the first two messages.
struct nacking_broker {
    nacking_broker() {
        broker.declare_queue("jobs");
        broker.nack_next(2);
    }

    testing::broker broker{patience};
    client_options options = broker.options();
};

constexpr spec::basic::publish to_jobs{.routing_key = "jobs"};

TEST_SUITE("contract") {
    TEST_CASE_TEMPLATE("unread failures fail one close", Producer, asio_producer,
                       blocking_producer) {
        const nacking_broker place;
        const captured_stderr output;
        Producer program{place.options};
        for (const auto* body : {"first", "second", "stored"})
            program.publish("jobs", body);
        std::string report;
        SUBCASE("that of the publisher") {
            report = program.close_publisher();
        }
        SUBCASE("that of the client") {
            report = program.close();
        }
        SUBCASE("that of the client, after the publisher is gone") {
            program.drop_publisher();
            report = program.close();
        }
        CHECK_MESSAGE(report.find("2 failed unnoticed (nacked") != std::string::npos, report);
        CHECK(program.close() == "");
    }

    TEST_CASE_TEMPLATE("a discarded failure is logged once for each cause", Producer, asio_producer,
                       blocking_producer) {
        nacking_broker place;
        std::string log;
        bool has_log = false;
        SUBCASE("on stderr") {}
        SUBCASE("in the log") {
            has_log = true;
            place.options.connect.on_log = [&](log_level, auto line, auto) { log.append(line); };
        }
        std::string printed;
        {
            const captured_stderr output;
            std::optional<Producer> program{place.options};
            program->publish("jobs", "first");
            program->publish("jobs", "second");
            program.reset();
            printed = output.text();
        }
        const auto& text = has_log ? log : printed;
        CHECK(text.find("not read: nacked") != std::string::npos);
        CHECK(text.find("with the key 'jobs'") != std::string::npos);
        CHECK(printed.ends_with("2 messages have failed unnoticed\n") != has_log);
        CHECK(text.find("not read") == text.rfind("not read"));
        CHECK(printed.empty() == has_log);
    }

    TEST_CASE_FIXTURE(nacking_broker, "failures that a loop_client has reported fail no close") {
        loop_producer program{options};
        program.publish("jobs", "first");
        CHECK(program.close() == "");
        CHECK(program.errors == std::vector{make_error_code(errc::nacked)});
    }

    TEST_CASE_FIXTURE(nacking_broker, "a failure that is read, or exempt, fails no close") {
        const captured_stderr output;
        const blocking::client program{options};
        const auto sender = program.open_publisher();
        SUBCASE("through a copy") {
            const auto outcome = sender.publish(to_jobs, {}, "");
            CHECK_FALSE(publish_outcome{outcome}.confirmed());
        }
        SUBCASE("by counting the result of a batch") {
            const blocking::batch messages{sender};
            messages.publish(to_jobs, {}, "");
            CHECK(messages.wait().size() == 1);
        }
        SUBCASE("by the option") {
            std::ignore =
                program.open_publisher({.report_unread_failures = false}).publish(to_jobs, {}, "");
        }
        SUBCASE("on another publisher") {
            std::ignore = program.open_publisher().publish(to_jobs, {}, "");
            CHECK_NOTHROW(sender.close());
            CHECK_THROWS_AS(program.close(), error);
            return;
        }
        CHECK_NOTHROW(program.close());
        CHECK(output.text() == "");
    }

    TEST_CASE_FIXTURE(nacking_broker, "an unread outcome can outlive its client") {
        options.connect.on_log = [](log_level, std::string_view, std::string_view) {};
        const captured_stderr output;
        std::ignore = blocking::client{options}.open_publisher().publish(to_jobs, {}, "").status();
        auto outcome = blocking::client{options}.open_publisher().publish(to_jobs, {}, "");
        outcome = {};
        CHECK(output.text().find("not read: nacked") != std::string::npos);
    }

    TEST_CASE("a client's close counts the dropped tasks that have timed out during it") {
        testing::broker broker{patience};
        broker.declare_queue("jobs");
        const captured_stderr output;
        auto options = broker.options();
        options.connect.protocol.close_timeout = 10ms;
        const blocking::client program{options};
        const auto tasks = blocking::work_queue::open(program, "jobs");
        broker.block();
        for (const auto* body : {"first", "second"})
            std::ignore = tasks.start_submit(body, {.timeout = 100ms});
        CHECK(says(thrown_by([&] { program.close(); }), "2 failed unnoticed"));
    }

    TEST_CASE_FIXTURE(nacking_broker, "a task's failure fails a close unless it is read") {
        const captured_stderr output;
        const task_options invalid{.id = "m-1", .timeout = 0ms};
        SUBCASE("a dropped pending") {
            const blocking::client program{options};
            const auto tasks = blocking::work_queue::open(program, "jobs");
            CHECK_THROWS_AS(tasks.submit("read", invalid), error);
            CHECK(tasks.start_submit("dropped", invalid).wait_for(patience));
            CHECK(says(thrown_by([&] { tasks.close(); }), "1 failed unnoticed"));
            CHECK_NOTHROW(program.close());
        }
        SUBCASE("asio::detached") {
            client_thread thread;
            const auto program = take(client::open(thread.executor(), options, use_future));
            const auto tasks = take(work_queue::open(program, "jobs", {}, use_future));
            tasks.submit("dropped", invalid, asio::detached);
            CHECK(says(failure_of(program.close(use_future)), "1 failed unnoticed"));
        }
    }
}

} // namespace
} // namespace taskwire::test
