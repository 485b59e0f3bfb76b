/// `taskwire::testing` as main 5bfd1a2d released it, and what that release added to the client for
/// outages. The features that the test broker lacked are not frozen, nor is the number of points.
#include <doctest/doctest.h>

#include <algorithm>
#include <atomic>
#include <chrono>
#include <concepts>
#include <future>
#include <sstream>
#include <stdexcept>
#include <string>
#include <variant>
#include <vector>

#include <taskwire/blocking.hpp>
#include <taskwire/loop_client.hpp>
#include <taskwire/testing.hpp>

// Programs declare these without their header, so none may become an alias.
namespace taskwire::testing {
class broker;
class broker_error;
class crash;
struct queue_stats;
struct sweep_result;
} // namespace taskwire::testing

namespace taskwire::v6_testing {
namespace {

using namespace std::chrono_literals;
using strings = std::vector<std::string>;

static_assert(std::derived_from<testing::broker_error, std::runtime_error> &&
              std::derived_from<testing::crash, std::runtime_error>);
static_assert(std::copyable<testing::queue_stats> && std::copyable<testing::sweep_result>);

TEST_CASE("v6: a delivery without a broker") {
    CHECK(testing::make_delivery("tea").body() == "tea");
    const delivery order = testing::make_delivery("tea", {.message_id = "7"}, "orders.new");
    CHECK((order.properties().message_id == "7" && order.routing_key() == "orders.new"));
    const delivery repeated =
        testing::make_delivery({.redelivered = true, .exchange = "shop"}, {}, "tea");
    CHECK((repeated.redelivered() && repeated.exchange() == "shop" && repeated.body() == "tea"));
}

TEST_CASE("v6: the test broker's results keep their members in order") {
    const testing::queue_stats stats{1, 2, 3, 4};
    CHECK((stats.ready == 1 && stats.unacknowledged == 2 && stats.acknowledged == 3 &&
           stats.consumers == 4));
    const testing::sweep_result::failed_run run{"point", "reason"};
    CHECK((run.point == "point" && run.reason == "reason"));
    const testing::sweep_result result{3, {run}, {"other"}};
    CHECK((!result && result.runs == 3 && result.failures.size() == 1 &&
           result.unreached.at(0) == "other"));
    std::ostringstream stream;
    stream << result;
    CHECK_FALSE(stream.str().empty());
}

TEST_CASE("v6: filling and inspecting the test broker") {
    testing::broker broker{1ms};
    broker.declare_queue("expired");
    broker.declare_queue("jobs", table{{"x-queue-type", "quorum"},
                                       {"x-message-ttl", 1h},
                                       {"x-dead-letter-exchange", "fanout"}});
    for (const char* type : {"direct", "fanout", "topic"})
        broker.declare_exchange(type, type);
    broker.bind("expired", "fanout");
    broker.bind("jobs", "topic", "orders.*");
    broker.publish({.exchange = "topic", .routing_key = "orders.new"}, {.type = "order"}, "a");
    broker.fill("jobs", {"b"});
    CHECK((broker.has_queue("jobs") && !broker.has_queue("none")));
    const std::vector<delivery> messages = broker.messages("jobs");
    CHECK((messages.at(0).properties().type == "order"));
    CHECK_THROWS_AS(broker.publish({.exchange = "direct"}, {}, "c"), testing::broker_error);
    CHECK_THROWS_AS(broker.wait_for_messages("jobs", 3), testing::broker_error);
    CHECK_THROWS_AS(broker.wait_for_consumers("jobs", 1), testing::broker_error);

    broker.advance_time(2h);
    CHECK((broker.is_drained("jobs") && broker.bodies("expired") == strings{"a", "b"}));
    broker.restart();
    CHECK((broker.bodies("expired") == strings{"b"})); // the persistent one
    broker.verify();
    broker.shut_down();
    CHECK_THROWS_AS(broker.verify(), testing::broker_error);
}

TEST_CASE("v6: a nack, a lost connection and a cancelled consumer") {
    testing::broker broker{60s};
    broker.permit_transient_queues();
    const blocking::client link{broker.options()};
    link.request(spec::queue::declare{.queue = "jobs"});
    const auto sender = link.open_publisher();
    broker.nack_next();
    CHECK(sender.publish({.routing_key = "jobs"}, {}, "a").status() == proto::outcome::nacked);
    broker.nack_next(0);
    CHECK(sender.publish({.routing_key = "jobs"}, {}, "b").confirmed());
    broker.wait_for_messages("jobs");

    const auto jobs = link.open_consumer("jobs");
    broker.wait_for_consumers("jobs");
    CHECK(jobs.next_within(60s).value().body() == "b");
    CHECK(broker.stats("jobs").unacknowledged == 1);
    broker.drop_connections();
    const delivery repeated = jobs.next_within(60s).value();
    CHECK(repeated.redelivered());
    jobs.ack(repeated);
    broker.wait_until_drained("jobs");
    CHECK(broker.stats("jobs").acknowledged == 1);
    broker.cancel_consumers("jobs");
    CHECK_THROWS_AS((void)jobs.next_within(60s), error);
}

TEST_CASE("v6: an alarm and an outage, with the name of the host") {
    testing::broker broker{60s};
    broker.declare_queue("jobs");
    strings hosts;
    bool is_blocked = false;
    client_options options = broker.options();
    options.connect.on_connected = [&](const endpoint& host) { hosts.push_back(to_string(host)); };
    options.connect.on_blocked = [&](bool blocked, std::string_view) { is_blocked = blocked; };
    options.on_event = [&](const any_client_event& event) {
        if (const auto* lost = std::get_if<client_event::lost>(&event))
            hosts.push_back(lost->why.endpoint);
    };
    loop_client link{options};
    broker.block();
    link.publish({.routing_key = "jobs"}, {}, "a");
    broker.wait_until([&] { return !link.dispatch() && is_blocked; }, "the client is blocked");
    broker.unblock();
    broker.wait_until([&] { return !link.dispatch() && link.unconfirmed_count() == 0; });
    broker.stop();
    broker.wait_until([&] { return !link.dispatch() && hosts.size() == 2; });
    broker.start();
    broker.wait_until([&] { return !link.dispatch() && hosts.size() == 3; });
    CHECK((hosts == strings(3, to_string(options.connect.endpoints.at(0)))));
}

TEST_CASE("v6: a request waits during a reconnect") {
    testing::broker broker{60s};
    std::atomic<bool> is_lost = false;
    client_options options = broker.options();
    options.request_wait = 60s;
    options.on_event = [&](const any_client_event&) { is_lost = true; };
    const blocking::client link{options};
    broker.stop();
    broker.wait_until([&] { return is_lost.load(); });
    auto request = std::async(std::launch::async, [&] {
        link.request(spec::queue::declare{.queue = "jobs", .durable = true});
    });
    CHECK((request.wait_for(20ms) == std::future_status::timeout));
    broker.start();
    request.get();
    CHECK(broker.has_queue("jobs"));
}

TEST_CASE("v6: a supervised program is restarted after its crash point") {
    testing::broker broker;
    broker.fail_at("crash in insert #1");
    CHECK(broker.fault_point() == "crash in insert #1");
    broker.supervise([&] { broker.crash_point("insert"); });
    CHECK((broker.points() == strings{"crash in insert #1", "crash in insert #2"}));
}

TEST_CASE("v6: a sweep finds an ignored outcome, and repeats a point by its name") {
    const testing::scenario careless = [](testing::broker& broker) {
        broker.declare_queue("jobs");
        broker.supervise([&] {
            const blocking::client link{broker.options()};
            (void)link.open_publisher().publish({.routing_key = "jobs"}, {}, "a");
        });
        return !broker.is_drained("jobs");
    };
    const std::string point = "before receiving basic.publish #1";
    const testing::sweep_result result = testing::sweep(careless, 60s);
    CHECK(std::ranges::count(result.failures, point, &testing::sweep_result::failed_run::point) ==
          1);
    CHECK(testing::sweep(careless, point).failures.at(0).point == point);
    CHECK(testing::sweep(careless, "before sending basic.ack #1", 60s));
    CHECK(testing::sweep(careless, "after sending basic.ack #1", 60s));
    CHECK(testing::sweep([](testing::broker&) { return false; }).failures.at(0).point.empty());
}

} // namespace
} // namespace taskwire::v6_testing
