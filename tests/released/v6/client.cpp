/// What main 5bfd1a2d added to the client, on the broker of $AMQP_URL: `loop_client`, blocking
/// replies, bodies of bytes, and quorum reply queues.
#include <doctest/doctest.h>

#include <poll.h>

#include <atomic>
#include <cstdint>
#include <cstdlib>
#include <functional>
#include <future>
#include <memory>
#include <random>
#include <string>
#include <type_traits>
#include <utility>
#include <vector>

#include <taskwire/blocking.hpp>
#include <taskwire/taskwire.hpp>
#include <taskwire/work_queue.hpp>

// Programs declare these without their header, so neither may become an alias.
namespace taskwire {
struct loop_options;
class loop_client;
} // namespace taskwire

namespace taskwire::v6_client {
namespace {

using namespace std::chrono_literals;
using octets = std::vector<std::uint8_t>;

static_assert(std::copyable<loop_options> && std::copyable<loop_client::consumer_id>);
static_assert(std::is_same_v<loop_client::reply<spec::queue::purge>, owned<spec::queue::purge_ok>>);

/// Only compiled: each call that sends a body takes bytes and `{}`.
[[maybe_unused]] void send_bodies(const channel& plain, const publisher& confirming,
                                  const rpc_client& caller, const work_queue& tasks,
                                  const blocking::batch& batch,
                                  const blocking::work_queue& blocking_tasks) {
    const octets bytes;
    const message_properties properties;
    (void)plain.publish({}, properties, bytes);
    (void)plain.publish({}, {}, {});
    plain.publish({}, {}, {}, [](std::error_code) {});
    (void)confirming.publish({}, properties, bytes);
    (void)confirming.publish({}, {}, {});
    (void)confirming.publish({}, {}, {}, asio::use_awaitable);
    (void)caller.call({}, properties, bytes);
    (void)caller.call({}, {}, {});
    (void)caller.call_within(1s, {}, {}, {});
    (void)tasks.submit(bytes);
    (void)tasks.call(bytes);
    batch.publish({}, properties, bytes);
    blocking_tasks.submit(bytes);
    (void)blocking_tasks.start_submit(bytes);
    (void)blocking_tasks.call(bytes);
}

const char* broker_url() {
    const char* const url = std::getenv("AMQP_URL");
    REQUIRE(url != nullptr);
    return url;
}

/// A queue that the broker deletes after a minute without use.
struct test_queue {
    blocking::client owner{broker_url(), blocking::timing{.call_timeout = 60s}};
    std::string name = "released-" + std::to_string(std::random_device{}());

    test_queue() {
        const table arguments{{"x-expires", 1min}};
        owner.request(spec::queue::declare{.queue = name, .durable = true, .arguments = arguments});
    }
};

void dispatch_until(loop_client& link, const std::function<bool()>& condition) {
    pollfd watched{.fd = link.descriptor(), .events = POLLIN, .revents = 0};
    while (!condition()) {
        REQUIRE(::poll(&watched, 1, 60'000) != 0);
        link.dispatch();
    }
}

void close_and_dispatch(loop_client& link) {
    link.close();
    dispatch_until(link, [&] { return link.is_closed(); });
}

TEST_CASE("v6: the options of a loop client, in order") {
    std::atomic<bool> is_woken = false;
    std::error_code reported;
    int close_count = 0;
    const loop_options options{[&] { is_woken = true; },
                               [&](const failure& fault) { reported = fault.code; },
                               [&](const failure& fault) {
                                   CHECK_FALSE(fault);
                                   ++close_count;
                               },
                               {.on_loss = on_loss::publish_again},
                               60s,
                               1,
                               2ms};
    CHECK((options.on_wake && options.on_error && options.on_closed));
    CHECK((options.publisher.on_loss == on_loss::publish_again && options.drain_timeout == 60s));
    CHECK((options.dispatch_count_max == 1 && options.dispatch_time_max == 2ms));
    {
        loop_client link{client_options::from_uri(broker_url()), options};
        link.request(spec::queue::declare{.queue = "released-missing", .passive = true});
        dispatch_until(link, [&] { return static_cast<bool>(reported); });
        close_and_dispatch(link);
        CHECK_FALSE(link.dispatch());
    }
    CHECK((is_woken && reported == reply_code::not_found && close_count == 1));
}

TEST_CASE("v6: a loop client requests, publishes and gets") {
    loop_client link{broker_url(), {}};
    std::string queue;
    link.request(spec::queue::declare{.exclusive = true},
                 [&](const failure& fault, loop_client::reply<spec::queue::declare> declared) {
                     REQUIRE_FALSE(fault);
                     link.queue_name(declared->queue, [&](const failure&, std::string name) {
                         queue = std::move(name);
                     });
                 });
    dispatch_until(link, [&] { return !queue.empty(); });

    bool is_confirmed = false;
    loop_client::callback<publish_outcome> move_only =
        [&, token = std::make_unique<int>()](const publish_outcome& outcome) {
            is_confirmed = outcome.confirmed();
        };
    link.publish({.routing_key = queue}, message_properties{}, octets{'a'}, std::move(move_only));
    link.publish({.routing_key = queue}, {}, {}, {});
    CHECK(link.unconfirmed_count() > 0);
    dispatch_until(link, [&] { return link.unconfirmed_count() == 0; });
    CHECK(is_confirmed);

    std::string results;
    link.request(spec::basic::get{.queue = queue}, [&](const failure&, got taken) {
        results += taken.message.body();
        link.ack(taken.message);
    });
    link.request(spec::queue::purge{.queue = queue},
                 [&](const failure&, owned<spec::queue::purge_ok> purged) {
                     results += std::to_string(purged->message_count);
                 });
    dispatch_until(link, [&] { return results.size() >= 2; });
    CHECK(results == "a1");
    close_and_dispatch(link);
}

TEST_CASE("v6: a loop client consumes, settles and cancels") {
    const test_queue queue;
    loop_client link{broker_url()};
    for (const char* body : {"a", "b", "c", "d"})
        link.publish({.routing_key = queue.name}, {}, body);
    std::vector<delivery> received;
    bool has_ended = false;
    const loop_client::consumer_id tasks = link.consume(
        queue.name, {.prefetch_count = 1},
        [&](delivery message) { received.push_back(std::move(message)); },
        [&](const failure& fault) {
            CHECK_FALSE(fault);
            has_ended = true;
        });
    CHECK((tasks.number != 0 && loop_client::consumer_id{}.number == 0));
    std::string bodies;
    const auto next = [&] {
        dispatch_until(link, [&] { return received.size() > bodies.size(); });
        bodies += received.back().body();
        return received.back().id();
    };
    link.nack(next(), true);
    link.nack(next(), false);
    link.reject(next(), true);
    link.reject(next(), false);
    link.ack_up_to(next());
    const delivery_id last = next();
    link.cancel(tasks);
    dispatch_until(link, [&] { return has_ended; });
    link.ack(last);
    CHECK_THROWS_AS(link.consume("", {}, [](const delivery&) {}), error);
    close_and_dispatch(link);
    CHECK(bodies == "aabbcd");
    CHECK(queue.owner.request(spec::queue::delete_{.queue = queue.name})->message_count == 0);
}

TEST_CASE("v6: a blocking consumer replies") {
    const test_queue queue;
    const auto requests = queue.owner.open_consumer(queue.name);
    auto call = std::async(std::launch::async, [&] {
        return queue.owner.open_rpc_client().call({.routing_key = queue.name}, {}, octets{'a'},
                                                  60s);
    });
    const delivery request = requests.next_within(60s).value();
    CHECK(requests.reply(request, request.body_bytes(), {.type = "echo"}, 60s).confirmed());
    const delivery answer = call.get();
    CHECK((answer.body() == "a" && answer.properties().type == "echo"));
    CHECK(requests.ack(request) != settle_result::sent); // the reply has acknowledged it
}

TEST_CASE("v6: a work queue with a quorum reply queue") {
    const test_queue queue;
    const auto tasks = blocking::work_queue::open(
        queue.owner, queue.name, {.timeout = 60s, .reply_queue_type = queue_type::quorum});
    const auto call = tasks.start_call(octets{'a'});
    const auto requests = queue.owner.open_consumer(queue.name);
    const delivery request = requests.next_within(60s).value();
    // The broker refuses this declaration if the queue has other arguments.
    const table arguments{{"x-queue-type", "quorum"},
                          {"x-expires", 24h},
                          {"x-overflow", "reject-publish"},
                          {"x-consumer-disconnected-timeout", 1s}};
    queue.owner.request(spec::queue::declare{
        .queue = request.properties().reply_to.value(), .durable = true, .arguments = arguments});
    requests.reply(request, "b");
    CHECK(call.get().output() == "b");
    tasks.close();
}

TEST_CASE("v6: a message that is alone in flight is refused if its exchange is missing") {
    const blocking::client link{broker_url(), blocking::timing{.call_timeout = 60s}};
    const publish_outcome outcome =
        link.open_publisher().publish({.exchange = "released-missing"}, {}, octets{'a'});
    CHECK((outcome.status() == proto::outcome::refused && outcome.code() == reply_code::not_found));
}

} // namespace
} // namespace taskwire::v6_client
