#include <asio/bind_cancellation_slot.hpp>
#include <asio/bind_executor.hpp>

#include <lib/blocking/captured_stderr.hpp>
#include <lib/testing/site.hpp>
#include <taskwire/work_queue.hpp>

#include "producers.hpp"

/// What an end does to the messages that were published before it.
namespace taskwire::test {
namespace {

/// Starts a close, cancels it at once, and returns its result.
template <class Handle>
std::error_code cancelled_close(const Handle& handle) {
    asio::cancellation_signal signal;
    std::promise<std::error_code> result;
    asio::post(handle.get_executor(), [&] {
        handle.close(asio::bind_cancellation_slot(
            signal.slot(), [&](std::error_code code) { result.set_value(code); }));
        signal.emit(asio::cancellation_type::terminal);
    });
    return take(result.get_future());
}

TEST_SUITE("contract") {
    TEST_CASE_TEMPLATE("every end stores the messages that were published before it", Producer,
                       asio_producer, blocking_producer, loop_producer) {
        constexpr std::uint32_t message_count = 5'000; // five windows
        site place;
        const auto queue = place.new_queue();
        {
            Producer program{place.broker.options()};
            for (std::uint32_t number = 0; number < message_count; ++number)
                program.publish(queue, "event");
            SUBCASE("close the client") {
                CHECK(program.close() == "");
            }
            SUBCASE("close the publisher") {
                CHECK(program.close_publisher() == "");
            }
            SUBCASE("drop the publisher, and close the client") {
                program.drop_publisher();
                CHECK(program.close() == "");
            }
            SUBCASE("destroy") {}
        }
        const spec::queue::declare check{.queue = queue, .passive = true};
        CHECK(place.client.request(check)->message_count == message_count);
    }

    TEST_CASE_TEMPLATE("by default a message outlasts an outage, also during an end", Producer,
                       asio_producer, blocking_producer, loop_producer) {
        alarmed_broker place;
        auto producer = std::make_unique<Producer>(place.options);
        producer->publish("jobs", "event");
        place.broker.stop();
        bool closes = true;
        SUBCASE("close") {}
        SUBCASE("destroy") {
            closes = false;
        }
        auto program = aside([closes, producer = std::move(producer)]() mutable {
            if (closes)
                CHECK(producer->close() == "");
            producer.reset();
        });
        CHECK(program.wait_for(1'200ms) == std::future_status::timeout);
        place.broker.unblock();
        place.broker.start();
        take(std::move(program));
        CHECK(place.broker.bodies("jobs") == texts{"event"});
    }

    TEST_CASE_TEMPLATE("an end that gives up reports the number of messages", Producer,
                       asio_producer, blocking_producer, loop_producer) {
        alarmed_broker place;
        place.options.connect.flush_timeout = 50ms;
        for (const bool is_connected : {true, false})
            for (const std::string end : {"client", "publisher", "destructor"}) {
                CAPTURE(is_connected);
                CAPTURE(end);
                place.broker.start();
                place.broker.block();
                std::string report;
                {
                    const captured_stderr output;
                    std::optional<Producer> program{place.options};
                    program->publish("jobs", "event");
                    if (!is_connected)
                        place.broker.stop();
                    if (end != "destructor")
                        report = end == "client" ? program->close() : program->close_publisher();
                    if (end == "publisher" && !std::same_as<Producer, loop_producer>)
                        CHECK(program->close() == ""); // only one close fails
                    program.reset();
                    if (end == "destructor")
                        report = output.text();
                }
                CHECK_MESSAGE((report.find("waiting for 1 ") != std::string::npos ||
                               report.find("unconfirmed messages (1)") != std::string::npos),
                              report);
            }
    }

    TEST_CASE("an io_context that is destroyed with unconfirmed messages says so") {
        const alarmed_broker place;
        const captured_stderr output;
        {
            asio::io_context context;
            client program;
            publisher sender;
            work_queue tasks;
            // No futures: another thread may fulfil one, while `context` has nothing to run.
            const auto into = []<class Handle>(Handle& handle) {
                return [&handle](std::error_code, Handle opened) { handle = std::move(opened); };
            };
            const auto run_until = [&context](const auto& handle) {
                while (!handle)
                    REQUIRE(context.run_one_for(patience) == 1);
            };
            client::open(context.get_executor(), place.options, into(program));
            run_until(program);
            program.open_publisher({}, into(sender));
            run_until(sender);
            work_queue::open(program, "jobs", {}, into(tasks));
            run_until(tasks);
            for (const auto* body : {"first", "second"})
                sender.publish({.routing_key = "jobs"}, {}, body, asio::detached);
            tasks.submit("third", {}, asio::detached);
            context.poll();
        }
        for (const std::string count : {"2", "1"})
            CHECK(output.text().find("waiting for " + count + " (or more; the io_context") !=
                  std::string::npos);
    }

    TEST_CASE("cancelling a close abandons the messages at once") {
        alarmed_broker place;
        place.options.connect.flush_timeout = 1h;
        client_thread thread;
        const auto program = take(client::open(thread.executor(), place.options, use_future));
        const auto sender = take(program.open_publisher({}, use_future));
        auto outcome = sender.publish({.routing_key = "jobs"}, {}, "event", use_future);
        SUBCASE("of the client") {
            CHECK(cancelled_close(program) ==
                  std::error_code{make_error_code(asio::error::operation_aborted)});
        }
        SUBCASE("of the publisher") {
            CHECK(cancelled_close(sender) ==
                  std::error_code{make_error_code(asio::error::operation_aborted)});
        }
        CHECK(take(std::move(outcome)).status() == kind::unknown);
    }

    TEST_CASE("a dropped publisher keeps its messages for as long as its client lives") {
        alarmed_broker place;
        place.options.connect.flush_timeout = 1ms;
        client_thread thread;
        const auto program = take(client::open(thread.executor(), place.options, use_future));
        auto outcome = take(program.open_publisher({}, use_future))
                           .publish({.routing_key = "jobs"}, {}, "event", use_future);
        CHECK(outcome.wait_for(50ms) == std::future_status::timeout);
        place.broker.unblock();
        CHECK(take(std::move(outcome)).confirmed());
    }

    TEST_CASE("a blocking close outlasts call_timeout, but not a timeout that it is given") {
        alarmed_broker place;
        place.options.connect.flush_timeout = 1h;
        const blocking::client program{place.options, {.call_timeout = 500ms}};
        const blocking::batch messages{program.open_publisher({}, patience)};
        messages.publish({.routing_key = "jobs"}, {}, "event");
        SUBCASE("by default") {
            auto closing = aside([&] { program.close(); });
            CHECK(closing.wait_for(1'200ms) == std::future_status::timeout);
            place.broker.unblock();
            take(std::move(closing));
            CHECK(messages.wait(patience).empty());
        }
        SUBCASE("with a timeout") {
            CHECK(thrown_by([&] { program.close(10ms); }).code() == errc::request_timed_out);
            CHECK(messages.wait(patience).size() == 1);
        }
    }

    TEST_CASE("a work queue gives up by the same rule") {
        alarmed_broker place;
        place.options.connect.flush_timeout = 50ms;
        const blocking::client program{place.options};
        const auto tasks = blocking::work_queue::open(program, "jobs", {.timeout = 1h});
        const auto first = tasks.start_submit("first");
        const auto second = tasks.start_submit("second");
        SUBCASE("in its own close") {
            CHECK(says(thrown_by([&] { tasks.close(); }), "waiting for 2 "));
        }
        SUBCASE("in that of its client") {
            CHECK(says(thrown_by([&] { program.close(); }), "waiting for 2 "));
        }
        for (const auto& task : {first, second})
            CHECK(thrown_by([&] { return task.get(); }).code() == errc::messages_unconfirmed);
    }

    TEST_CASE("a drain cancels a coroutine on a thread pool that awaits a publish") {
        alarmed_broker place;
        place.broker.fill("images", {"large"});
        asio::thread_pool threads{2};
        client_thread thread;
        const auto input = take(client::open(thread.executor(), place.options, use_future));
        const auto output = take(client::open(thread.executor(), place.options, use_future));
        const auto results = take(output.open_publisher({}, use_future));
        const auto images = take(input.open_consumer("images", {}, use_future));
        std::error_code outcome_code;
        const auto relay = [&](const delivery&) -> asio::awaitable<void> {
            place.broker.stop();
            images.drain(asio::detached);
            outcome_code = (co_await results.publish({.routing_key = "jobs"}, {}, "small")).code();
        };
        auto running =
            images.run(asio::bind_executor(threads, relay), {.drain_timeout = 500ms}, use_future);
        CHECK(failure_of(std::move(running)).code() == errc::drain_timed_out);
        CHECK(outcome_code == std::error_code{make_error_code(asio::error::operation_aborted)});
    }
}

} // namespace
} // namespace taskwire::test
