#include <cstdlib>

#include "watched_queue.hpp"

/// What a consumer with `on_cancel::declare_again` does when its queue is deleted.
namespace taskwire::test {
namespace {

constexpr consumer_options healing{
    .prefetch_count = 10, .on_cancel = on_cancel::declare_again, .consume_again_pause = 1ms};

bool has_rabbitmq() {
    return std::getenv("TASKWIRE_SCENARIO_BROKER_SH") != nullptr;
}

/// RabbitMQ 4.3 can close the connection of a consumer that subscribes during a deletion. A
/// temporary queue then comes back with the connection, and without a warning.
consumer_options healing_after_deletion() {
    auto options = healing;
    if (has_rabbitmq())
        options.consume_again_pause = 1s;
    return options;
}

std::string deletion_warning(const std::string& queue) {
    return "queue '" + queue + "' was deleted, so messages may be missing; declaring it again";
}

log_callback note_deletions_in(journal& warnings) {
    return [&warnings](log_level level, std::string_view text, std::string_view) {
        if (level == log_level::warning && text.ends_with("declaring it again"))
            warnings.add(text);
    };
}

/// A program that heals its queue. The site's own client plays the operator and other programs.
template <class Api>
struct healing_site : site {
    /// Declares the queue and binds it. An empty name lets the broker choose one.
    void declare(const spec::queue::declare& method, std::string_view source = "amq.direct") {
        queue = program.request(method)->queue;
        exchange = source;
        if (!method.exclusive)
            declared.push_back(queue);
        program.request(
            spec::queue::bind{.queue = queue, .exchange = exchange, .routing_key = key});
    }
    void consume(const consumer_options& options = healing) {
        program.consume(queue, options);
        program.consumer_tag(); // a loop_client answers once its consumers are open
    }
    void delete_queue() const { client.request(spec::queue::delete_{.queue = queue}); }

    /// The broker sends no event for a new binding, so this publishes until a message is routed.
    void publish_when_bound(std::string_view body) const {
        const auto deadline = std::chrono::steady_clock::now() + patience;
        while (!publisher.publish({.exchange = exchange, .routing_key = key}, {}, body).confirmed())
            REQUIRE(std::chrono::steady_clock::now() < deadline);
    }
    void expect(std::string_view body) {
        const auto message = next_of(program);
        CHECK(message.body() == body);
        program.ack(message);
    }
    void expect_traffic(std::string_view body) {
        publish_when_bound(body);
        expect(body);
    }
    void expect_end() {
        CHECK(error_in([this] { program.next_within(patience); }) == reply_code::not_found);
        CHECK(refusal(spec::queue::declare{.queue = queue, .passive = true}) ==
              reply_code::not_found);
    }
    /// A loop_client calls back only while the program waits for a delivery.
    texts await_entries(journal& entries, std::size_t count) {
        const auto deadline = std::chrono::steady_clock::now() + patience;
        while (entries.await(0).size() < count) {
            REQUIRE_FALSE(program.next_within(1ms).has_value());
            REQUIRE(std::chrono::steady_clock::now() < deadline);
        }
        return entries.await(count);
    }

    client_options program_options() {
        auto options = broker.options();
        options.connect.on_log = note_deletions_in(warnings);
        options.on_event = [this](const any_client_event& event) {
            if (const auto* completed = std::get_if<client_event::completed>(&event))
                for (const auto& change : completed->renamed)
                    new_names.add(change.to);
        };
        return options;
    }

    journal warnings;
    journal new_names;
    std::string queue;
    std::string exchange;
    const std::string key = new_name();
    Api program{program_options()};
};

TEST_SUITE("contract") {
    TEST_CASE_TEMPLATE("healing: a deleted queue comes back with its bindings, each time", Api,
                       asio_api, blocking_api, loop_api) {
        for (const std::string type : {"classic", "quorum"}) {
            CAPTURE(type);
            healing_site<Api> place;
            const table arguments{{"x-queue-type", type}, {"x-max-length", 7}};
            place.declare({.queue = place.new_name(), .arguments = arguments});
            place.consume();
            place.publish_when_bound("in hand");
            const auto held = next_of(place.program);
            place.delete_queue();
            place.publish_when_bound("first");
            place.program.ack(held); // it must not settle the new message
            place.expect("first");
            place.delete_queue();
            place.expect_traffic("second");

            const auto warning = deletion_warning(place.queue);
            CHECK(place.await_entries(place.warnings, 2) == texts{warning, warning});
            CHECK(place.refusal(spec::queue::declare{.queue = place.queue}) ==
                  reply_code::precondition_failed);
        }
    }

    TEST_CASE_TEMPLATE("healing: a queue that is not the client's to declare stays deleted", Api,
                       asio_api, blocking_api, loop_api) {
        healing_site<Api> place;
        SUBCASE("the client has deleted it") {
            place.declare({.queue = place.new_name(), .arguments = quorum_queue});
            auto options = healing;
            options.consume_again_pause = 0ms;
            place.consume(options);
            place.program.request(spec::queue::delete_{.queue = place.queue});
        }
        SUBCASE("the client has declared it only passively") {
            place.declare({.queue = place.new_queue(), .passive = true});
            place.consume();
            place.delete_queue();
        }
        SUBCASE("the consumer only consumes again") {
            place.declare({.queue = place.new_name()});
            place.consume({.on_cancel = on_cancel::consume_again});
            REQUIRE_FALSE(place.program.try_pause());
            place.delete_queue();
            std::ignore = error_in([&] { place.program.resume(); }); // it fails like `next`
        }
        place.expect_end();
        CHECK(place.warnings.await(0).empty());
    }

    TEST_CASE_TEMPLATE("healing: the consumers of a server-named queue share one new queue", Api,
                       asio_api, blocking_api, loop_api) {
        healing_site<Api> place;
        place.declare({.auto_delete = true});
        auto options = healing_after_deletion();
        place.program.add_consumer(place.queue, options);
        place.program.add_consumer(place.queue, options);
        // With a longer pause, this consumer subscribes again at a later stage of the healing.
        options.consume_again_pause += 2ms;
        place.consume(options);
        place.delete_queue();

        const auto name = place.await_entries(place.new_names, 1).front();
        CHECK(name != place.queue);
        const auto deadline = std::chrono::steady_clock::now() + patience;
        const spec::queue::declare check{.queue = name, .passive = true};
        while (place.client.request(check)->consumer_count != 3)
            REQUIRE(std::chrono::steady_clock::now() < deadline);
        CHECK(place.program.request(spec::queue::declare{.queue = place.queue, .passive = true})
                  ->queue == name);
        CHECK(
            place.publisher.publish({.exchange = place.exchange, .routing_key = place.key}, {}, "")
                .confirmed());
        CHECK(place.warnings.await(1).size() == 1);
        CHECK(place.new_names.await(1).size() == 1);
    }

    TEST_CASE_TEMPLATE("healing: an exclusive queue that an operator deletes", Api, asio_api,
                       blocking_api, loop_api) {
        if (!has_rabbitmq()) // no other client may delete it
            return;
        healing_site<Api> place;
        place.declare({.queue = place.new_name(), .exclusive = true});
        place.consume(healing_after_deletion());
        const auto command =
            R"("$TASKWIRE_SCENARIO_BROKER_SH" ctl "$TASKWIRE_BROKER_DIR" eval '{ok, Q} = )"
            R"(rabbit_amqqueue:lookup(rabbit_misc:r(<<"/">>, queue, <<")" +
            place.queue + R"(">>)), rabbit_amqqueue:delete(Q, false, false, <<"operator">>).')";
        REQUIRE(std::system(command.c_str()) == 0);
        place.expect_traffic("after");
        CHECK(place.await_entries(place.warnings, 1).size() == 1);
    }

    TEST_CASE_TEMPLATE("healing: an auto-delete exchange goes with the queue", Api, asio_api,
                       blocking_api, loop_api) {
        healing_site<Api> place;
        const auto name = place.new_name();
        const spec::exchange::declare exchange{
            .exchange = name, .type = "direct", .auto_delete = true};
        SUBCASE("the client declares its own exchange again") {
            place.program.request(exchange);
            place.declare({.queue = place.new_name()}, name);
            place.consume();
            place.delete_queue();
        }
        SUBCASE("the binding waits for another program's exchange, but the consumer does not") {
            place.client.request(exchange);
            place.declare({.queue = place.new_name()}, name);
            place.consume();
            place.delete_queue();
            const auto deadline = std::chrono::steady_clock::now() + patience;
            while (!place.publisher.publish({.routing_key = place.queue}, {}, "direct").confirmed())
                REQUIRE(std::chrono::steady_clock::now() < deadline);
            place.expect("direct");
            place.client.request(exchange);
        }
        place.expect_traffic("routed");
    }

    TEST_CASE_TEMPLATE("healing: a paused consumer finds out when it resumes", Api, asio_api,
                       blocking_api, loop_api) {
        healing_site<Api> place;
        place.declare({.queue = place.new_name()});
        place.consume();
        REQUIRE_FALSE(place.program.try_pause());
        place.delete_queue();
        std::size_t warning_count = 1;
        SUBCASE("the queue is gone") {}
        SUBCASE("another program has declared it with other arguments, and without the binding") {
            place.client.request(
                spec::queue::declare{.queue = place.queue, .arguments = quorum_queue});
            warning_count = 0;
        }
        place.program.resume();
        place.expect_traffic("after");
        CHECK(place.await_entries(place.warnings, warning_count).size() == warning_count);
    }

    TEST_CASE_TEMPLATE("healing: a cancelled consumer repeats the bindings of a queue that exists",
                       Api, asio_api, blocking_api, loop_api) {
        testing::broker broker{patience};
        Api program{broker.options()};
        program.request(spec::queue::declare{.queue = "jobs"});
        program.request(spec::queue::bind{.queue = "jobs", .exchange = "amq.fanout"});
        program.consume("jobs", healing);
        broker.wait_for_consumers("jobs");
        const blocking::client other{broker.options()};
        other.request(spec::queue::unbind{.queue = "jobs", .exchange = "amq.fanout"});
        broker.cancel_consumers("jobs");

        const auto publisher = other.open_publisher();
        broker.wait_until(
            [&] { return publisher.publish({.exchange = "amq.fanout"}, {}, "job").confirmed(); });
        CHECK(next_of(program).body() == "job");
    }

    TEST_CASE_TEMPLATE("healing: a reconnect warns of each queue that has vanished meanwhile", Api,
                       asio_api, blocking_api, loop_api) {
        testing::broker broker{patience};
        broker.permit_transient_queues();
        journal warnings;
        auto options = broker.options();
        options.connect.on_log = note_deletions_in(warnings);
        Api program{options};
        program.request(spec::queue::declare{.queue = "lasting"});
        program.request(spec::queue::declare{.queue = "jobs", .durable = false});
        program.add_consumer("lasting", healing);
        program.consume("jobs", healing);
        program.consumer_tag();
        broker.restart();
        broker.wait_for_consumers("jobs");
        broker.fill("jobs", {"job"});
        CHECK(next_of(program).body() == "job");
        CHECK(warnings.await(1) == texts{deletion_warning("jobs")});
    }

    TEST_CASE_TEMPLATE("healing: an operator deletes the queue during an outage", Api, asio_api,
                       blocking_api, loop_api) {
        if (!has_rabbitmq())
            return;
        site place;
        const auto queue = place.new_queue(quorum_queue);
        const auto lasting = place.new_queue();
        journal warnings;
        int login_count = 0;
        auto options = place.broker.options();
        options.connect.on_log = note_deletions_in(warnings);
        options.connect.credentials_provider = [&](proto::credentials&) {
            if (++login_count == 2)
                aside([&] { place.client.request(spec::queue::delete_{.queue = queue}); }).get();
            return std::error_code{};
        };
        Api program{options};
        program.declare({.queue = lasting});
        program.declare({.queue = queue, .arguments = quorum_queue});
        program.add_consumer(lasting, healing);
        program.consume(queue, healing);
        // RabbitMQ does not implement this, and closes the connection.
        CHECK(error_in([&] { program.request(spec::basic::recover{.requeue = false}); }));
        program.request(spec::queue::declare{.queue = queue, .passive = true});
        place.fill(queue, {"job"});
        CHECK(next_of(program).body() == "job");
        CHECK(warnings.await(1) == texts{deletion_warning(queue)});
    }

    TEST_CASE_TEMPLATE("healing: a new stream is read from its start", Api, asio_api, blocking_api,
                       loop_api) {
        if (!has_rabbitmq())
            return;
        healing_site<Api> place;
        const table stream{{"x-queue-type", "stream"}};
        const table first{{"x-stream-offset", "first"}};
        place.declare({.queue = place.new_name(), .arguments = stream});
        auto options = healing;
        options.arguments = first;
        place.consume(options);
        for (const auto* body : {"0", "1", "2"})
            place.expect_traffic(body);
        place.delete_queue();
        for (const auto* body : {"new 0", "new 1"})
            place.expect_traffic(body);
    }

    TEST_CASE_TEMPLATE("healing: the connection is lost at every point", Api, asio_api,
                       blocking_api, loop_api) {
        // A sweep always uses the test broker, so the run against RabbitMQ would only repeat it.
        if (has_rabbitmq())
            return;
        const auto result = testing::sweep([](testing::broker& broker) {
            broker.supervise([&] {
                auto options = broker.options();
                options.connect.on_log = [](log_level, std::string_view, std::string_view) {};
                Api program{options};
                program.request(spec::queue::declare{.queue = "jobs"});
                program.request(spec::queue::bind{.queue = "jobs", .exchange = "amq.fanout"});
                program.consume("jobs", healing);
                program.consumer_tag();
                blocking::client{broker.options()}.request(spec::queue::delete_{.queue = "jobs"});
                broker.wait_until([&] {
                    try {
                        broker.publish({.exchange = "amq.fanout"}, {}, "job");
                        return true;
                    } catch (const testing::broker_error&) { // it is unroutable
                        return false;
                    }
                });
                CHECK_MESSAGE(next_of(program).body() == "job", broker.fault_point());
            });
            return true;
        });
        CHECK(result);
    }
}

} // namespace
} // namespace taskwire::test
