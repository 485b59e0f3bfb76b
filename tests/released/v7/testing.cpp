/// What main 1ac890dd added to `taskwire::testing`, and to `loop_client` for outages. The features
/// that the test broker lacked are not frozen, nor is the number of points.
#include <doctest/doctest.h>

#include <algorithm>
#include <chrono>
#include <concepts>
#include <optional>
#include <string>
#include <vector>

#include <taskwire/blocking.hpp>
#include <taskwire/loop_client.hpp>
#include <taskwire/testing.hpp>

// Programs declare this without its header, so it may not become an alias.
namespace taskwire::testing {
struct sweep_options;
} // namespace taskwire::testing

namespace taskwire::v7_testing {
namespace {

using namespace std::chrono_literals;
using strings = std::vector<std::string>;

static_assert(std::copyable<testing::sweep_options>);
static_assert(testing::sweep_options{true, false}.nacks &&
              testing::sweep_options{false, true}.restarts);
static_assert(!testing::sweep_options{}.nacks && !testing::sweep_options{}.restarts);

TEST_CASE("v7: headers exchanges, alternate exchanges and bindings between exchanges") {
    testing::broker broker;
    broker.declare_queue("red");
    broker.declare_queue("others");
    broker.declare_exchange("entry", "direct", {});
    broker.declare_exchange("unmatched", "fanout");
    broker.declare_exchange("colours", "headers", table{{"alternate-exchange", "unmatched"}});
    broker.bind("red", "colours", {}, table{{"x-match", "all"}, {"colour", "red"}});
    broker.bind("others", "unmatched", {}, {});
    broker.bind_exchange("colours", "entry");
    broker.bind_exchange("colours", "entry", "key", {});
    const table red{{"colour", "red"}};
    broker.publish({.exchange = "entry", .routing_key = "key"}, {.headers = red}, "a");
    broker.publish({.exchange = "colours"}, {}, "b");
    CHECK((broker.bodies("red") == strings{"a"} && broker.bodies("others") == strings{"b"}));
}

TEST_CASE("v7: limited, accepted and ignored arguments") {
    testing::broker broker;
    broker.ignore_argument("x-released");
    broker.declare_queue(
        "timed", table{{"x-queue-type", "quorum"}, {"x-consumer-timeout", 1h}, {"x-released", 1}});
    broker.declare_queue("short", table{{"x-max-length-bytes", 4}});
    broker.fill("short", {"ab", "cd", "ef"});
    CHECK((broker.bodies("short") == strings{"cd", "ef"}));
}

TEST_CASE("v7: a single active consumer, and consumer priorities") {
    testing::broker broker{60s};
    broker.declare_queue("single", table{{"x-single-active-consumer", true}});
    broker.declare_queue("ranked");
    client_options options = broker.options();
    CHECK_FALSE(options.connect.merge_acks);
    options.connect.protocol.virtual_host = "shop";
    const blocking::client link{options};

    const auto active = link.open_consumer("single");
    const auto standby = link.open_consumer("single");
    broker.fill("single", {"a", "b"});
    CHECK(broker.stats("single").ready == 1);
    active.close();
    CHECK(standby.next_within(60s).has_value());

    const table priority{{"x-priority", 1}};
    const auto low = link.open_consumer("ranked");
    const auto high = link.open_consumer("ranked", {.arguments = priority});
    broker.fill("ranked", {"c"});
    CHECK(high.next_within(60s).value().body() == "c");
}

TEST_CASE("v7: the destructor passes a missing feature to the callback") {
    std::string reported;
    {
        testing::broker broker{60s};
        broker.on_missing_feature([&](const std::string& text) { reported = text; });
        const blocking::client link{broker.options()};
        const table arguments{{"x-released", 1}};
        CHECK_THROWS_AS(link.request(spec::queue::declare{
                            .queue = "jobs", .durable = true, .arguments = arguments}),
                        error);
    }
    CHECK(reported.find("x-released") != std::string::npos);
}

TEST_CASE("v7: a broker_error fails a supervised program without a restart") {
    testing::broker broker{1ms};
    broker.fail_at("crash in insert #1");
    int start_count = 0;
    const auto program = [&] {
        ++start_count;
        CHECK_THROWS_AS(broker.crash_point("insert"), testing::crash);
        broker.wait_for_messages("none");
    };
    CHECK_THROWS_AS(broker.supervise(program), testing::broker_error);
    CHECK(start_count == 1);
}

TEST_CASE("v7: a sweep with nacks and restarts, and the names of their points") {
    const testing::scenario careless = [](testing::broker& broker) {
        broker.declare_queue("jobs");
        broker.supervise([&] {
            const blocking::client link{broker.options()};
            (void)link.open_publisher().publish({.routing_key = "jobs"}, {}, "transient");
        });
        return !broker.is_drained("jobs");
    };
    const testing::sweep_result result =
        testing::sweep({.nacks = true, .restarts = true}, careless, 60s);
    for (const std::string point :
         {"nack of basic.publish #1", "restart after sending basic.ack #1"}) {
        CHECK(std::ranges::count(result.failures, point,
                                 &testing::sweep_result::failed_run::point) == 1);
        CHECK(testing::sweep(careless, point).failures.at(0).point == point);
    }
    CHECK(testing::sweep({}, [](testing::broker&) { return false; }).failures.at(0).point.empty());
}

TEST_CASE("v7: during an outage a loop client cancels, counts, and fails to update its secret") {
    testing::broker broker{60s};
    broker.declare_queue("jobs");
    bool is_lost = false;
    client_options options = broker.options();
    options.on_event = [&](const any_client_event&) { is_lost = true; };
    loop_client link{options};
    bool has_ended = false;
    const auto jobs =
        link.consume("jobs", {}, [](const delivery&) {}, [&](const failure&) { has_ended = true; });
    broker.wait_for_consumers("jobs");
    broker.stop();
    broker.wait_until([&] { return !link.dispatch() && is_lost; });

    bool has_counters = false;
    std::optional<failure> update;
    link.cancel(jobs);
    link.read_counters([&](const counters&) { has_counters = true; });
    link.update_secret("secret", "reason", [&](const failure& fault) { update = fault; });
    broker.wait_until([&] { return !link.dispatch() && has_ended && has_counters && update; });
    CHECK(*update);
}

} // namespace
} // namespace taskwire::v7_testing
