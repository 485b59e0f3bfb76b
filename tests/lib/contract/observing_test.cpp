#include <stdexcept>

#include <asio/bind_cancellation_slot.hpp>
#include <asio/bind_executor.hpp>
#include <asio/post.hpp>

#include <lib/blocking/captured_stderr.hpp>
#include <taskwire/channel.hpp>
#include <taskwire/rpc_client.hpp>
#include <taskwire/work_queue.hpp>

#include "producers.hpp"
#include "services.hpp"
#include "watched_queue.hpp"

/// What `client_options::observer` sees.
namespace taskwire::test {
namespace {

/// Stands for a tracer's current span.
thread_local std::string active_span = "none";

struct span_scope {
    explicit span_scope(std::string_view name) { active_span = name; }
    ~span_scope() { active_span = "none"; }
};

/// An observer that writes each begin and end to a journal. It keeps a move-only value between
/// them, and passes the active span on in the header "span".
struct recorder {
    client_options added_to(client_options options) {
        options.observer = {std::bind_front(&recorder::on_publish, this),
                            std::bind_front(&recorder::on_handler, this)};
        options.connect.on_log = [](auto...) {};
        return options;
    }

    publish_observation on_publish(observed_publish& message) {
        auto body = std::make_unique<std::string>(message.body());
        events.add("publish " + *body + " in " + active_span);
        message.add_header("span", active_span);
        return [this, body = std::move(body)](const publish_outcome& outcome) {
            events.add(*body + " " + std::string{to_string(outcome.status())});
        };
    }

    handler_observation on_handler(const observed_handler& call) {
        CHECK(call.deliveries.size() == 1);
        const std::string body{call.deliveries.front().body()};
        events.add((call.is_coroutine ? "await " : "handle ") + body + " of " +
                   std::string{call.queue});
        return [this, body,
                scope = std::make_unique<span_scope>(body)](const std::exception_ptr& thrown) {
            CHECK(active_span == body);
            events.add(body + (thrown ? " threw " + detail::what_of(thrown) : " returned"));
        };
    }

    journal events;
};

texts span_headers_of(const delivery& message) {
    texts values;
    for (const auto& [name, value] : message.headers())
        if (name == "span")
            values.emplace_back(value.as_string().value());
    return values;
}

/// A test broker with the queue "jobs", and the options of an observed client.
struct observed_broker : recorder {
    observed_broker() { broker.declare_queue("jobs"); }

    testing::broker broker{patience};
    client_options options = added_to(broker.options());
};

constexpr spec::basic::publish for_jobs{.routing_key = "jobs"};

TEST_SUITE("contract") {
    TEST_CASE_TEMPLATE("an observer sees a publish in the caller's context, and then its outcome",
                       Producer, asio_producer, blocking_producer, loop_producer) {
        site place;
        recorder seen;
        const auto queue = place.new_queue();
        Producer program{seen.added_to(place.broker.options())};
        const span_scope scope{"caller"};
        program.publish(queue, "order");
        CHECK(program.close() == "");
        CHECK(seen.events.await(0) == texts{"publish order in caller", "order confirmed"});
        const auto stored = place.client.request(spec::basic::get{queue, true}).message;
        CHECK(span_headers_of(stored) == texts{"caller"});
        CHECK(stored.properties().delivery_mode == delivery_mode::persistent);
    }

    TEST_CASE_TEMPLATE("an observer gets a failure, and does not read it for the program", Producer,
                       asio_producer, blocking_producer, loop_producer) {
        const site place;
        recorder seen;
        Producer program{seen.added_to(place.broker.options())};
        std::string status;
        SUBCASE("from the broker") {
            status = "returned";
            program.publish(place.new_name(), "order");
        }
        SUBCASE("from the library") {
            status = "refused";
            program.publish(std::string(256, 'k'), "order");
        }
        const auto report = program.close();
        CHECK(seen.events.await(0) == texts{"publish order in none", "order " + status});
        if constexpr (std::same_as<Producer, loop_producer>)
            CHECK(program.errors.size() == 1);
        else
            CHECK(report.find("1 failed unnoticed") != std::string::npos);
    }

    TEST_CASE_TEMPLATE("a message that a reconnect repeats is observed once, and keeps its headers",
                       Producer, asio_producer, blocking_producer, loop_producer) {
        observed_broker place;
        place.broker.fail_at("before sending basic.ack #1");
        Producer program{place.options};
        const span_scope scope{"caller"};
        program.publish("jobs", "order");
        CHECK(program.close() == "");
        CHECK(place.events.await(0) == texts{"publish order in caller", "order confirmed"});
        const auto copies = place.broker.messages("jobs");
        REQUIRE(copies.size() == 2);
        for (const auto& copy : copies)
            CHECK(span_headers_of(copy) == texts{"caller"});
    }

    TEST_CASE_TEMPLATE("a message that is given up ends once for the observer", Producer,
                       asio_producer, blocking_producer, loop_producer) {
        observed_broker place;
        place.options.connect.flush_timeout = 50ms;
        const captured_stderr output;
        {
            Producer program{place.options};
            place.broker.block();
            program.publish("jobs", "order");
            SUBCASE("by a close") {
                CHECK(program.close() != "");
            }
            SUBCASE("by a destructor") {}
        }
        const auto events = place.events.await(0);
        REQUIRE(events.size() == 2);
        CHECK((events[1] == "order unknown" || events[1] == "order refused"));
    }

    TEST_CASE_TEMPLATE("an observer that throws costs no message", Producer, asio_producer,
                       blocking_producer, loop_producer) {
        observed_broker place;
        place.options.observer.on_publish = [](observed_publish& message) {
            message.add_header("span", "added");
            if (message.body() == "first")
                throw std::runtime_error{"at the begin"};
            return [](const publish_outcome&) { throw std::runtime_error{"at the end"}; };
        };
        const captured_stderr output;
        Producer program{place.options};
        program.publish("jobs", "first");
        program.publish("jobs", "second");
        CHECK(program.close() == "");
        CHECK(output.text() == "taskwire: the observer has thrown: at the begin\n"
                               "taskwire: the observer has thrown: at the end\n");
        const auto stored = place.broker.messages("jobs");
        REQUIRE(stored.size() == 2);
        CHECK(span_headers_of(stored[0]).empty());
        CHECK(span_headers_of(stored[1]) == texts{"added"});
    }

    TEST_CASE_TEMPLATE("an observer sees each call of a handler, and what that publishes", Service,
                       asio_service, blocking_service, loop_service) {
        watched_queue jobs;
        recorder seen;
        const auto options = seen.added_to(jobs.broker.options());
        const auto publisher = blocking::client{options}.open_publisher();
        const auto target = jobs.new_queue();
        jobs.fill(jobs.queue, {"bad", "good"});
        Service program{options, {.requeue_pause = 1ms, .attempts_max = 2}};
        program.declare(jobs.declaration());
        program.start(jobs.queue, {.prefetch_count = 1}, [&](const delivery& message) {
            if (message.body() == "bad")
                throw std::runtime_error{"up"};
            CHECK(publisher.publish({.routing_key = target}, {}, "next").confirmed());
        });
        seen.events.await(8);
        jobs.await_count(jobs.failed, 1);
        program.stop();
        const auto source = " of " + jobs.queue;
        CHECK(seen.events.await(0) == texts{"handle bad" + source, "bad threw up",
                                            "handle bad" + source, "bad threw up",
                                            "handle good" + source, "publish next in good",
                                            "next confirmed", "good returned"});
        const auto saved = jobs.client.request(spec::basic::get{jobs.failed, true}).message;
        CHECK(span_headers_of(saved).empty());
    }

    TEST_CASE_TEMPLATE("an observer that throws fails no handler", Service, asio_service,
                       blocking_service, loop_service) {
        observed_broker place;
        place.options.observer.on_handler = [](const observed_handler& call) {
            if (call.deliveries.front().body() == "first")
                throw std::runtime_error{"at the begin"};
            return [](const std::exception_ptr&) { throw std::runtime_error{"at the end"}; };
        };
        place.broker.fill("jobs", {"first", "second"});
        const captured_stderr output;
        Service program{place.options, {}};
        program.start("jobs", {},
                      [&](const delivery& message) { place.events.add(message.body()); });
        place.broker.wait_until_drained("jobs");
        program.stop();
        CHECK(place.events.await(0) == texts{"first", "second"});
        CHECK(output.text() == "taskwire: the observer has thrown: at the begin\n"
                               "taskwire: the observer has thrown: at the end\n");
    }

    TEST_CASE("an observer sees each kind of handler on its own thread <asio>") {
        observed_broker place;
        place.broker.fill("jobs", {"order"});
        asio::thread_pool pool{1};
        client_thread thread;
        const auto program = take(client::open(thread.executor(), place.options, use_future));
        const auto output = take(program.open_publisher({}, use_future));
        const auto source = take(program.open_consumer("jobs", {}, use_future));
        constexpr spec::basic::publish nowhere{.mandatory = false};
        std::promise<void> is_confirmed;
        const auto function = [&](const delivery&) {
            output.publish(nowhere, {}, "next",
                           [&](const publish_outcome&) { is_confirmed.set_value(); });
        };
        const auto coroutine = [&](const delivery&) -> asio::awaitable<void> {
            co_await output.publish(nowhere, {}, "next");
            is_confirmed.set_value();
        };
        std::future<void> run;
        std::string begin = "handle order of jobs";
        SUBCASE("a function on the strand") {
            run = source.run(function, {}, use_future);
        }
        SUBCASE("a function on a pool") {
            run = source.run(asio::bind_executor(pool, function), {}, use_future);
        }
        SUBCASE("a coroutine on the strand") {
            begin = "await order of jobs";
            run = source.run(coroutine, {}, use_future);
        }
        SUBCASE("a coroutine on a pool") {
            begin = "await order of jobs";
            run = source.run(asio::bind_executor(pool, coroutine), {}, use_future);
        }
        take(is_confirmed.get_future());
        take(source.drain(use_future));
        take(std::move(run));
        auto events = place.events.await(0);
        std::ranges::sort(events);
        CHECK(events == texts{begin, "next confirmed", "order returned", "publish next in order"});
    }

    TEST_CASE("a cancelled or abandoned publish ends for the observer <asio>") {
        observed_broker place;
        client_thread thread;
        const auto program = take(client::open(thread.executor(), place.options, use_future));
        const auto output = take(program.open_publisher({}, use_future));
        SUBCASE("it is never awaited") {
            std::ignore = output.publish(for_jobs, {}, "order");
        }
        SUBCASE("it is cancelled") {
            place.broker.block();
            asio::cancellation_signal signal;
            std::promise<void> has_ended;
            asio::post(output.get_executor(), [&] {
                output.publish(for_jobs, {}, "order",
                               asio::bind_cancellation_slot(signal.slot(),
                                                            [&](const publish_outcome& outcome) {
                                                                CHECK_FALSE(outcome.confirmed());
                                                                has_ended.set_value();
                                                            }));
                signal.emit(asio::cancellation_type::terminal);
            });
            take(has_ended.get_future());
            place.broker.unblock();
        }
        CHECK(place.events.await(0) == texts{"publish order in none", "order unknown"});
    }

    TEST_CASE("publish_again is another publish, whose headers are not duplicated <asio>") {
        observed_broker place;
        int attempt = 0;
        place.options.observer.on_publish = [&](observed_publish& message) {
            message.set_header("attempt", ++attempt);
            return place.on_publish(message);
        };
        place.broker.nack_next();
        client_thread thread;
        const auto program = take(client::open(thread.executor(), place.options, use_future));
        const auto output = take(program.open_publisher({}, use_future));
        const table own{{"span", "own"}};
        const auto nacked =
            take(output.publish(for_jobs, {.headers = own, .delivery_mode = delivery_mode::omitted},
                                "order", use_future));
        CHECK(take(output.publish_again(nacked, use_future)).confirmed());
        CHECK(place.events.await(0) == texts{"publish order in none", "order nacked",
                                             "publish order in none", "order confirmed"});
        const auto stored = place.broker.messages("jobs");
        CHECK(table{stored.at(0).headers()}.erase("taskwire-sequence") ==
              table{{"span", "own"}, {"attempt", 2}});
        CHECK_FALSE(stored.at(0).properties().delivery_mode);
        CHECK(stored.at(0).body() == "order");
    }

    TEST_CASE("an observer sees a channel's messages, which get no confirm <asio>") {
        observed_broker place;
        client_thread thread;
        const auto program = take(client::open(thread.executor(), place.options, use_future));
        const auto output = take(program.open_channel(use_future));
        const auto publish = [&] {
            const span_scope scope{"caller"};
            output.publish(for_jobs, {}, "order", [](std::error_code) {});
        };
        SUBCASE("from another thread") {
            publish();
        }
        SUBCASE("on the strand") {
            asio::post(output.get_executor(), publish);
        }
        CHECK(place.events.await(2) == texts{"publish order in caller", "order unknown"});
        place.broker.wait_for_messages("jobs");
        CHECK(span_headers_of(place.broker.messages("jobs").at(0)) == texts{"caller"});
    }

    TEST_CASE("an observer sees the requests of RPC clients <blocking>") {
        site place;
        recorder seen;
        const auto queue = place.new_queue();
        const auto server = place.client.open_consumer(queue);
        const auto options = seen.added_to(place.broker.options());
        client_thread thread;
        const auto program = take(client::open(thread.executor(), options, use_future));
        const auto asynchronous = take(rpc_client::open(program, {}, use_future));
        const auto waiting = blocking::client{options}.open_rpc_client();
        const span_scope scope{"caller"};

        auto reply = asynchronous.call({.routing_key = queue}, {}, "answered", use_future);
        const auto request = take(server);
        CHECK(span_headers_of(request) == texts{"caller"});
        CHECK(server.reply(request, "").confirmed());
        take(std::move(reply));
        const auto call = [&](const std::string& key, std::string_view body,
                              blocking::timeout time) {
            return error_in([&] { waiting.call({.routing_key = key}, {}, body, time); });
        };
        CHECK(call(place.new_name(), "unroutable", {}) == reply_code::no_route);
        CHECK(call(std::string(256, 'k'), "invalid", {}) == errc::string_too_long);
        CHECK(call(queue, "late", 200ms) == errc::call_timed_out);
        CHECK(seen.events.await(0) == texts{"publish answered in caller", "answered confirmed",
                                            "publish unroutable in caller", "unroutable returned",
                                            "publish invalid in caller", "invalid refused",
                                            "publish late in caller", "late unknown"});
    }

    TEST_CASE("an observer sees the tasks of work queues <blocking>") {
        const watched_queue jobs;
        recorder seen;
        const auto options = seen.added_to(jobs.broker.options());
        client_thread thread;
        const auto program = take(client::open(thread.executor(), options, use_future));
        const auto asynchronous = take(work_queue::open(program, jobs.queue, {}, use_future));
        const auto waiting = blocking::work_queue::open(blocking::client{options}, jobs.queue);
        const span_scope scope{"caller"};

        take(asynchronous.submit("first", {}, use_future));
        const table own{{"span", "own"}};
        waiting.submit("second", {.headers = own});
        CHECK(error_in([&] { waiting.submit("invalid", {.ttl = 0ms}); }) ==
              std::errc::invalid_argument);
        const auto call = waiting.start_call("called");
        seen.events.await(8);
        call.cancel();
        CHECK(seen.events.await(0) == texts{"publish first in caller", "first confirmed",
                                            "publish second in caller", "second confirmed",
                                            "publish invalid in caller", "invalid refused",
                                            "publish called in caller", "called confirmed"});
        for (const auto* span : {"caller", "own", "caller"})
            CHECK(
                span_headers_of(jobs.client.request(spec::basic::get{jobs.queue, true}).message) ==
                texts{span});
    }
}

} // namespace
} // namespace taskwire::test
