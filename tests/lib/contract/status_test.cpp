#include "ledger.hpp"

/// What a health check can ask. An alarm would disturb the other tests of a shared RabbitMQ.
namespace taskwire::test {
namespace {

TEST_SUITE("contract") {
    TEST_CASE_TEMPLATE("a client says whether it is connected, and whether it is blocked", Api,
                       asio_api, blocking_api, loop_api) {
        testing::broker broker{patience};
        Api program{broker.options()};
        const auto await_status = [&](bool is_connected, bool is_blocked) {
            broker.wait_until([&] {
                return program.is_connected() == is_connected && program.is_blocked() == is_blocked;
            });
        };
        await_status(true, false);
        broker.block();
        program.publish_and_forget();
        await_status(true, true);
        broker.unblock();
        await_status(true, false);

        broker.block();
        program.publish_and_forget();
        await_status(true, true);
        broker.stop();
        await_status(false, false);
        broker.unblock();
        broker.start();
        await_status(true, false);
        program.close();
        CHECK_FALSE(program.is_connected());
    }

    TEST_CASE_TEMPLATE("a client knows its broker's properties while it is connected", Api,
                       asio_api, blocking_api, loop_api) {
        site place;
        Api program{place.broker.options()};
        program.request(spec::queue::declare{.queue = place.new_queue()});
        const table properties = program.server_properties();
        CHECK(properties.get<std::string>("version").has_value());
        CHECK(properties.get<table_view>("capabilities").value().get<bool>("basic.nack") == true);
        program.close();
        CHECK(error_in([&] { program.server_properties(); }) == errc::connection_closed);
    }

    TEST_CASE_TEMPLATE("a consumer knows its present tag", Api, asio_api, blocking_api, loop_api) {
        site place;
        const auto queue = place.new_queue();
        Api program{place.broker.options()};
        program.consume(queue, {});
        const std::string given_tag = program.consumer_tag();
        place.fill(queue, {"first"});
        const auto first = next_of(program);
        CHECK(first.consumer_tag() == given_tag);
        program.ack(first);
        program.cancel();
        CHECK(error_in([&] { program.consumer_tag(); }) == errc::cancelled);

        program.consume(queue, {.consumer_tag = "mine"});
        CHECK(program.consumer_tag() == "mine");
        CHECK_FALSE(program.try_set_prefetch(2));
        CHECK(program.consumer_tag() == "mine-2");
    }

    TEST_CASE_TEMPLATE("a reason says whether the channel or the connection has closed", Api,
                       asio_api, blocking_api, loop_api) {
        site place;
        const auto scope_of = [](const auto& call) {
            const error fault = thrown_by(call);
            return fault.reason() != nullptr ? fault.reason()->scope : close_scope::none;
        };
        Api program{place.broker.options()};
        const auto queue = place.new_queue();
        program.consume(queue, {});
        program.consumer_tag();
        place.client.request(spec::queue::delete_{.queue = queue});
        CHECK(scope_of([&] { return program.next_within(patience); }) == close_scope::none);

        const spec::queue::declare missing{.queue = queue, .passive = true};
        CHECK(scope_of([&] { return program.request(missing); }) == close_scope::channel);

        testing::broker stopped_broker;
        auto options = stopped_broker.options();
        options.recovery.reconnect_for = 0ms;
        Api abandoned{options};
        abandoned.request(spec::queue::declare{.queue = "jobs"});
        abandoned.consume("jobs", {});
        abandoned.consumer_tag();
        stopped_broker.stop();
        CHECK(scope_of([&] { return abandoned.next_within(patience); }) == close_scope::connection);
    }
}

} // namespace
} // namespace taskwire::test
