#include <doctest/doctest.h>

#include <algorithm>
#include <optional>
#include <string>

#include "restored.hpp"

/// A client whose broker refuses something: for ever, or for a while.
using namespace taskwire;
using namespace taskwire::test;
namespace q = spec::queue;
namespace x = spec::exchange;

TEST_SUITE("client") {
    TEST_CASE("a message for which the broker closes the connection is refused, others arrive") {
        restored with{shared_broker()};
        const std::string queue = "beside an immediate one";
        with.request(q::declare{.queue = queue, .durable = true});
        publisher_options limits;
        limits.on_loss = on_loss::publish_again;
        const auto to = take(with.near.open_publisher(limits, use_future));
        std::vector<std::future<publish_outcome>> outcomes;
        for (int i = 0; i < 7; ++i)
            outcomes.push_back(
                to.publish({.routing_key = queue, .immediate = i == 3}, {}, "x", use_future));
        for (std::size_t i = 0; i < outcomes.size(); ++i) {
            const auto outcome = take(std::move(outcomes[i]));
            CHECK(outcome.confirmed() == (i != 3));
            if (i == 3) {
                CHECK(outcome.what() == publish_outcome::kind::refused);
                CHECK(outcome.text() == "NOT_IMPLEMENTED - immediate=true");
            }
        }
        const auto purged = take(with.near.request(q::purge{.queue = queue}, use_future));
        CHECK(purged->message_count >= 6);
        CHECK(purged->message_count <= 12); // each is sent again once at most
        with.request(q::delete_{.queue = queue});
    }

    TEST_CASE("a paused consumer settles what it has, and gets no more, also after a loss") {
        restored with{shared_broker()};
        const q::declare queue{.queue = "of a paused consumer", .durable = true};
        with.request(queue);
        const auto from = take(with.near.open_consumer(queue.queue, {}, use_future));
        with.confirm(queue.queue, "before");
        const auto held = take(from.next(use_future));
        take(from.pause(use_future));
        CHECK(take(from.ack(held, use_future)) == settle_result::sent);
        auto waiting = from.next(use_future);
        with.confirm(queue.queue, "meanwhile");
        SUBCASE("on the same connection") {}
        SUBCASE("on the next") {
            with.lose();
            with.seen.recovered();
        }
        const auto counts = take(with.near.request(queue, use_future));
        CHECK(counts->consumer_count == 0);
        CHECK(counts->message_count == 1);
        take(from.resume(use_future));
        CHECK(take(std::move(waiting)).body() == "meanwhile");
        take(from.pause(use_future));
        with.request(q::delete_{.queue = queue.queue});
        CHECK(failure_of(from.resume(use_future)).code() == reply_code::not_found);
    }

    TEST_CASE("a consumer for which the broker closes the connection ends, others go on") {
        restored with{shared_broker()};
        with.request(q::declare{.queue = "beside a stream", .durable = true});
        const table kind{{"x-queue-type", "stream"}};
        with.request(q::declare{.queue = "a stream", .durable = true, .arguments = kind});
        const auto from = take(with.near.open_consumer("beside a stream", {}, use_future));
        auto waiting = from.next(use_future);
        const auto refused = failure_of(
            with.near.open_consumer("a stream", {.prefetch_count = 1, .no_ack = true}, use_future));
        CHECK(refused.code() == reply_code::not_implemented);
        const auto report = with.seen.recovered();
        CHECK(report.consumers == 1);
        REQUIRE(report.failures.size() == 1);
        CHECK(report.failures[0].what == "basic.consume a stream");
        with.confirm("beside a stream", "task");
        CHECK(take(std::move(waiting)).body() == "task");
        with.request(q::delete_{.queue = "a stream"});
        with.request(q::delete_{.queue = "beside a stream"});
    }

    TEST_CASE("an exclusive queue that another connection holds is waited for") {
        restored with{shared_broker(), slow()};
        const q::declare mine{.queue = "held by another", .exclusive = true};
        with.request(mine);
        const auto from = take(with.near.open_consumer(mine.queue, {}, use_future));
        auto waiting = from.next(use_future);
        with.lose();
        std::optional<on_broker> other{std::in_place};
        // The broker may still be deleting the lost connection's queue.
        for (bool has_it = false; !has_it;) {
            const auto on = other->open_channel();
            auto asking = on.request(mine, use_future);
            try {
                take(std::move(asking));
                has_it = true;
            } catch (const taskwire::error& why) {
                REQUIRE(why.code() == reply_code::resource_locked);
            }
        }
        with.near.reconnect_now();
        const auto report = with.seen.recovered();
        CHECK(report.failures.empty());
        REQUIRE(!report.refused_for_now.empty());
        CHECK(report.refused_for_now[0].what == "queue.declare held by another");
        CHECK(report.refused_for_now[0].why.code == reply_code::resource_locked);
        take(other->open_channel().request(q::delete_{.queue = mine.queue}, use_future));
        with.near.reconnect_now();
        CHECK(with.seen.next<client_event::completed>().consumers == 1);
        with.confirm(mine.queue, "task");
        CHECK(take(std::move(waiting)).body() == "task");
    }

    TEST_CASE("a binding waits for an exchange that another program declares after the loss") {
        on_broker owner;
        const auto on = owner.open_channel();
        const x::declare late{.exchange = "declared late", .type = "fanout", .durable = false};
        take(on.request(late, use_future));
        restored with{shared_broker()};
        const std::string queue = "bound to a late exchange";
        with.request(q::declare{.queue = queue, .durable = true});
        with.request(
            x::declare{.exchange = "behind a late one", .type = "fanout", .durable = false});
        with.request(q::bind{.queue = queue, .exchange = "behind a late one"});
        with.request(q::bind{.queue = queue, .exchange = late.exchange});
        with.request(x::bind{.destination = "behind a late one", .source = late.exchange});
        const auto from = take(with.near.open_consumer(queue, {}, use_future));
        take(on.request(x::delete_{.exchange = late.exchange}, use_future));
        with.lose();
        const auto report = with.seen.recovered();
        CHECK(report.failures.empty());
        REQUIRE(report.refused_for_now.size() == 2);
        CHECK(report.refused_for_now[0].what ==
              "queue.bind bound to a late exchange to declared late");
        CHECK(report.refused_for_now[1].what == "exchange.bind behind a late one to declared late");
        take(on.request(late, use_future));
        CHECK(with.seen.next<client_event::completed>().restored == 2);
        const auto to = owner.open_publisher();
        CHECK(take(to.publish({.exchange = late.exchange}, {}, "after", use_future)).confirmed());
        CHECK(take(from.next(use_future)).body() == "after");
        with.request(x::delete_{.exchange = "behind a late one"});
        with.request(x::delete_{.exchange = late.exchange});
        with.request(q::delete_{.queue = queue});
    }

    TEST_CASE("a connection limit is waited out, at the first login and after a loss") {
        const std::string host = "limited";
        const auto limit = [&](int connections) {
            control_shared_broker("set_vhost_limits -p " + host +
                                  " '{\"max-connections\": " + std::to_string(connections) + "}'");
        };
        control_shared_broker("add_vhost " + host);
        control_shared_broker("set_permissions -p " + host + " guest '.*' '.*' '.*'");
        limit(0);
        seen_events seen;
        client_thread runner;
        auto options = hasty();
        options.connect = shared_broker();
        options.connect.protocol.virtual_host = host;
        options.on_event = [&](const any_client_event& event) { seen.add(event); };
        auto opening = client::open(runner.executor(), options, use_future);
        const auto refused = seen.next<client_event::waiting>().why;
        CHECK(refused.code == reply_code::not_allowed);
        CHECK(refused.text.find("connection limit") != std::string::npos);
        limit(1);
        const auto near = take(std::move(opening));
        limit(0);
        const auto on = take(near.open_channel(use_future));
        take(on.publish({.routing_key = "q", .immediate = true}, {}, "x", use_future));
        seen.lost();
        while (seen.next<client_event::waiting>().why.code != reply_code::not_allowed)
            continue;
        limit(1);
        seen.recovered();
        take(near.close(use_future));
        control_shared_broker("delete_vhost " + host);
    }

    TEST_CASE("what a broker no longer knows or permits is left out, the rest is restored") {
        const auto transient_queues = [](bool are_permitted) {
            return " TASKWIRE_BROKER_ERL_ARGS='-rabbit permit_deprecated_features "
                   "#{transient_nonexcl_queues=>" +
                   std::string(are_permitted ? "true" : "false") + "}'";
        };
        const private_broker node{"TASKWIRE_BROKER_PLUGINS=rabbitmq_random_exchange" +
                                  transient_queues(true)};
        restored with{node.options()};
        const std::vector<std::string> random{"any", "any 2", "any 3", "any 4", "any 5"};
        for (const auto& name : random)
            with.request(x::declare{.exchange = name, .type = "x-random", .durable = true});
        with.request(q::declare{.queue = "fleeting", .durable = false});
        with.request(q::declare{.queue = "jobs", .durable = true});
        // RabbitMQ 4 does not start when it has what it may not have.
        on_broker other{node.options()};
        take(other.open_channel().request(q::delete_{.queue = "fleeting"}, use_future));
        // 4.0 may take the queues that it has for forbidden ones (rabbitmq-server, #12793).
        const auto version = other.near.server_properties().find("version");
        const bool forbids = !version->as_string().value_or("").starts_with("4.0.");
        node.kill();
        node.resume("TASKWIRE_BROKER_PLUGINS=" + transient_queues(!forbids));
        const auto report = with.seen.recovered();
        const auto has_failed = [&](std::string_view what) {
            return std::ranges::count(report.failures, what,
                                      &client_event::recovered::failure::what) == 1;
        };
        for (const auto& name : random)
            CHECK(has_failed("exchange.declare " + name));
        CHECK(with.pauses_for_requests == 0); // 3.10 closes the connection for each
        // RabbitMQ 3 permits such queues, whatever its configuration.
        CHECK(report.restored == (has_failed("queue.declare fleeting") ? 1 : 2));
        with.confirm("jobs", "task");
    }

    TEST_CASE("a consumer waits while the node of its queue is down") {
        const private_broker near_node;
        const private_broker home{&near_node};
        const q::declare jobs{.queue = "jobs", .durable = true};
        take(on_broker{home.options()}.open_channel().request(jobs, use_future));
        restored with{near_node.options()};
        consumer_options how;
        how.on_cancel = on_cancel::consume_again;
        how.consume_again_pause_max = 500ms;
        const auto from = take(with.near.open_consumer(jobs.queue, how, use_future));
        auto waiting = from.next(use_future);
        home.kill();
        home.resume();
        with.confirm(jobs.queue, "task");
        CHECK(take(std::move(waiting)).body() == "task");
    }
}
