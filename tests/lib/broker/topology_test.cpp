#include <doctest/doctest.h>

#include "restored.hpp"

using namespace taskwire;
using namespace taskwire::test;
namespace q = spec::queue;
namespace x = spec::exchange;
namespace b = spec::basic;

namespace {

/// Publishes and waits for the confirm: then a routed message is in its queue.
void publish(on_broker& with, std::string_view exchange, std::string_view key, std::string body) {
    const auto to = with.open_publisher();
    const auto outcome =
        take(to.publish({.exchange = exchange, .routing_key = key, .mandatory = false}, {},
                        std::move(body), use_future));
    REQUIRE(outcome.confirmed());
}

bool starts_with(const taskwire::error& what, std::string_view text) {
    return std::string_view{what.what()}.starts_with(text);
}

} // namespace

TEST_SUITE("topology") {
    TEST_CASE("a wrong password is a refused login, with the server's words") {
        client_thread client;
        auto options = shared_broker();
        options.protocol.credentials = {"guest", "wrong"};
        const auto what = failure_of(connection::connect(client.executor(), options, use_future));
        CHECK(what.code() == errc::login_refused);
        CHECK(starts_with(what, "login refused: ACCESS_REFUSED - Login was refused"));
        REQUIRE(what.reason() != nullptr);
        CHECK(what.reason()->by_peer);
        CHECK(client.ended());
    }

    TEST_CASE("an unknown vhost is not allowed") {
        client_thread client;
        auto options = shared_broker();
        options.protocol.virtual_host = "nowhere";
        const auto what = failure_of(connection::connect(client.executor(), options, use_future));
        CHECK(what.code() == reply_code::not_allowed);
        CHECK(starts_with(what, "NOT_ALLOWED - vhost nowhere not found"));
        CHECK(client.ended());
    }

    TEST_CASE("declaring with other arguments is 406, and costs the channel only") {
        on_broker with;
        const std::string queue = "declared twice";
        const auto channel = with.open_channel();
        take(channel.request(q::declare{.queue = queue, .exclusive = true}, use_future));
        const auto what = failure_of(channel.request(
            q::declare{.queue = queue, .exclusive = true, .auto_delete = true}, use_future));
        CHECK(what.code() == reply_code::precondition_failed);
        CHECK(starts_with(what, "PRECONDITION_FAILED - inequivalent arg 'auto_delete' for queue"));
        REQUIRE(what.reason() != nullptr);
        CHECK(what.reason()->method == q::declare::id);
        CHECK(with.count(queue) == 0);
    }

    TEST_CASE("a consumer's own bindings follow its server-named queue through reconnects") {
        restored with{shared_broker()};
        const std::string queue{
            take(with.near.request(q::declare{.durable = false, .exclusive = true}, use_future))
                ->queue};
        const auto from = take(with.near.open_consumer(queue, {}, use_future));
        const auto to = take(with.near.open_publisher({}, use_future));
        const auto is_routed = [&] {
            const b::publish event{
                .exchange = "amq.direct", .routing_key = "own binding", .mandatory = true};
            return take(to.publish(event, {}, "event", use_future)).confirmed();
        };
        take(from.request(q::bind{queue, "amq.direct", "own binding"}, use_future));
        with.lose();
        CHECK(with.seen.recovered().restored == 2);
        CHECK(is_routed());
        take(from.request(q::unbind{queue, "amq.direct", "own binding"}, use_future));
        with.lose();
        CHECK(with.seen.recovered().restored == 1);
        CHECK_FALSE(is_routed());
    }

    TEST_CASE("a durable server-named queue keeps its messages through a reconnect") {
        restored with{shared_broker()};
        const std::string first{take(with.near.request(q::declare{}, use_future))->queue};
        const auto sender = take(with.near.open_publisher({}, use_future));
        REQUIRE(take(sender.publish({.routing_key = first}, {}, "kept", use_future)).confirmed());
        with.lose();
        CHECK(with.seen.recovered().renamed.empty());
        CHECK(take(with.near.request(q::purge{.queue = first}, use_future))->message_count == 1);

        on_broker operator_side;
        take(operator_side.open_channel().request(q::delete_{.queue = first}, use_future));
        with.lose();
        const auto report = with.seen.recovered();
        CHECK(report.failures.empty());
        REQUIRE(report.renamed.size() == 1);
        with.request(q::declare{.queue = report.renamed.front().to, .passive = true});
        with.request(q::delete_{.queue = first});
    }

    TEST_CASE("a reconnect revives an expired queue only for a consumer") {
        restored with{shared_broker()};
        const table expiry{{"x-expires", 2s}};
        const auto to = take(with.near.open_publisher({}, use_future));
        const auto is_routed = [&](std::string_view queue) { // which does not renew the queue
            const b::publish event{
                .exchange = "amq.direct", .routing_key = queue, .mandatory = true};
            return take(to.publish(event, {}, "event", use_future)).confirmed();
        };
        const auto add_session = [&](std::string_view queue) {
            with.request(q::declare{.queue = queue, .durable = true, .arguments = expiry});
            with.request(q::bind{queue, "amq.direct", queue});
        };
        add_session("paused session");
        const auto paused = take(with.near.open_consumer("paused session", {}, use_future));
        take(paused.pause(use_future));
        add_session("polled session");
        add_session("ended session");
        const auto deadline = std::chrono::steady_clock::now() + patience;
        while (is_routed("paused session") || is_routed("ended session")) {
            REQUIRE(std::chrono::steady_clock::now() < deadline);
            const auto answer = take(
                with.near.request(b::get{.queue = "polled session", .no_ack = true}, use_future));
            REQUIRE(answer.empty);
            std::this_thread::sleep_for(50ms);
        }
        with.lose();
        CHECK(with.seen.recovered().restored == 4);
        CHECK(is_routed("paused session"));
        CHECK_FALSE(is_routed("ended session"));
    }

    TEST_CASE("a missing queue is 404") {
        on_broker with;
        const auto channel = with.open_channel();
        const auto what = failure_of(
            channel.request(q::declare{.queue = "missing", .passive = true}, use_future));
        CHECK(what.code() == reply_code::not_found);
        CHECK(std::string{what.what()} == "NOT_FOUND - no queue 'missing' in vhost '/'");
        const auto again = failure_of(consumer::open(with.near, "missing", {}, use_future));
        CHECK(again.code() == reply_code::not_found);
    }

    TEST_CASE("bind, unbind, purge and delete do what they say") {
        on_broker with;
        const auto channel = with.open_channel();
        const auto queue = with.new_queue();
        const std::string first = "first of " + queue;
        const std::string second = "second of " + queue;
        take(channel.request(x::declare{.exchange = first, .type = "topic", .durable = false},
                             use_future));
        take(channel.request(x::declare{.exchange = second, .type = "fanout", .durable = false},
                             use_future));
        take(channel.request(x::bind{.destination = second, .source = first, .routing_key = "a.*"},
                             use_future));
        take(channel.request(q::bind{.queue = queue, .exchange = second}, use_future));
        publish(with, first, "a.b", "through both");
        publish(with, first, "b.b", "nowhere");
        CHECK(with.count(queue) == 1);
        take(channel.request(
            x::unbind{.destination = second, .source = first, .routing_key = "a.*"}, use_future));
        publish(with, first, "a.b", "nowhere");
        publish(with, second, "", "through one");
        CHECK(with.count(queue) == 2);
        take(channel.request(q::unbind{.queue = queue, .exchange = second}, use_future));
        publish(with, second, "", "nowhere");
        CHECK(take(channel.request(q::purge{.queue = queue}, use_future))->message_count == 2);
        publish(with, "", queue, "last");
        CHECK(take(channel.request(q::delete_{.queue = queue}, use_future))->message_count == 1);
        take(channel.request(x::delete_{.exchange = first}, use_future));
        take(channel.request(x::delete_{.exchange = second}, use_future));
        CHECK(
            failure_of(channel.request(x::declare{.exchange = first, .passive = true}, use_future))
                .code() == reply_code::not_found);
    }

    TEST_CASE("arguments reach the broker: a queue's length is limited by its table") {
        on_broker with;
        const auto channel = with.open_channel();
        table arguments;
        arguments.append("x-max-length", std::int32_t{2});
        const auto declared = take(
            channel.request(q::declare{.exclusive = true, .arguments = arguments}, use_future));
        for (const char* body : {"one", "two", "three"})
            publish(with, "", declared->queue, body);
        CHECK(with.count(declared->queue) == 2);
    }

    TEST_CASE("get, and get from an empty queue") {
        on_broker with;
        const auto channel = with.open_channel();
        const auto queue = with.new_queue();
        CHECK(take(channel.request(b::get{.queue = queue}, use_future)).empty);
        publish(with, "", queue, "one");
        publish(with, "", queue, "two");
        const auto one = take(channel.request(b::get{.queue = queue}, use_future));
        REQUIRE(!one.empty);
        CHECK(one.message.body() == "one");
        CHECK(one.message.routing_key() == queue);
        CHECK(!one.message.redelivered());
        CHECK(one.message_count == 1);
        CHECK(take(channel.send(b::nack{one.message.delivery_tag(), false, true}, use_future)) ==
              settle_result::sent);
        const auto again =
            take(channel.request(b::get{.queue = queue, .no_ack = true}, use_future));
        CHECK(again.message.body() == "one");
        CHECK(again.message.redelivered());
        CHECK(take(channel.send(b::ack{again.message.delivery_tag()}, use_future)) ==
              settle_result::unknown);
        CHECK(take(channel.request(q::purge{.queue = queue}, use_future))->message_count == 1);
    }

    TEST_CASE("a client settles what it has got") {
        restored with{shared_broker()};
        const std::string queue = "got by a client";
        with.request(q::declare{.queue = queue, .durable = true});
        with.confirm(queue, "one");
        with.confirm(queue, "two");
        const auto get = [&] {
            return take(with.near.request(b::get{.queue = queue}, use_future)).message;
        };
        const auto one = get();
        const auto two = get();
        CHECK(two.body() == "two");
        const auto refused =
            failure_of(with.near.request(b::get{.queue = "nowhere to get from"}, use_future));
        CHECK(refused.code() == reply_code::not_found);
        CHECK(take(with.near.ack(one, use_future)) == settle_result::sent);
        CHECK(take(with.near.nack(two, true, use_future)) == settle_result::sent);
        const auto again = get();
        CHECK(again.body() == "two");
        CHECK(again.redelivered());
        with.lose();
        with.seen.recovered();
        CHECK(take(with.near.ack(again, use_future)) == settle_result::stale);
        auto last = get();
        while (last.body().empty()) // the broker has not yet noticed the loss
            last = get();
        CHECK(last.body() == "two");
        CHECK(take(with.near.reject(last, false, use_future)) == settle_result::sent);
        CHECK(take(with.near.request(q::delete_{.queue = queue}, use_future))->message_count == 0);
    }

    TEST_CASE("a transaction is all or nothing") {
        on_broker with;
        const auto channel = with.open_channel();
        const auto queue = with.new_queue();
        take(channel.request(spec::tx::select{}, use_future));
        for (const char* body : {"one", "two"})
            take(channel.publish({.routing_key = queue}, {}, body, use_future));
        take(channel.request(spec::tx::rollback{}, use_future));
        CHECK(with.count(queue) == 0);
        for (const char* body : {"three", "four", "five"})
            take(channel.publish({.routing_key = queue}, {}, body, use_future));
        take(channel.request(q::declare{.queue = queue, .passive = true}, use_future));
        CHECK(with.count(queue) == 0);
        take(channel.request(spec::tx::commit{}, use_future));
        CHECK(with.count(queue) == 3);
    }
}
