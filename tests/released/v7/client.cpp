/// What main 1ac890dd added to the client, on the broker of $AMQP_URL: the further calls of
/// `loop_client`, its `on_throw`, `on_close`, and the timeout in a call's headers. The length of a
/// retry pause is not frozen, nor is when a close cancels its consumer.
#include <doctest/doctest.h>

#include <poll.h>

#include <concepts>
#include <cstdint>
#include <cstdlib>
#include <functional>
#include <optional>
#include <random>
#include <stdexcept>
#include <string>
#include <utility>
#include <vector>

#include <taskwire/blocking.hpp>
#include <taskwire/loop_client.hpp>

namespace taskwire::v7_client {
namespace {

using namespace std::chrono_literals;

static_assert(std::semiregular<loop_client::publisher>);

/// Only compiled: callbacks and options can be left out, or be `{}`.
[[maybe_unused]] void call_with_defaults(loop_client& link, loop_client::consumer_id tasks) {
    link.open_publisher({}).publish({}, {}, {}, {});
    link.open_publisher().publish({}, message_properties{}, std::vector<std::uint8_t>{});
    link.pause(tasks);
    link.pause(tasks, {});
    link.resume(tasks);
    link.resume(tasks, {});
    link.set_prefetch(tasks, 1);
    link.set_prefetch(tasks, 1, {});
    link.update_secret("secret", "reason");
    link.update_secret("secret", "reason", {});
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

    explicit test_queue(const char* type = "classic") {
        const table arguments{{"x-queue-type", type}, {"x-expires", 1min}};
        owner.request(spec::queue::declare{.queue = name, .durable = true, .arguments = arguments});
    }

    void fill(const std::vector<std::string>& bodies) const {
        const auto sender = owner.open_publisher();
        for (const std::string& body : bodies)
            REQUIRE(sender.publish({.routing_key = name}, {}, body).confirmed());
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

TEST_CASE("v7: a refusal fails only its own publisher of a loop client") {
    const test_queue queue;
    loop_client link{broker_url()};
    const loop_client::publisher further = link.open_publisher({.on_loss = on_loss::publish_again});
    std::optional<publish_outcome> refused;
    std::optional<publish_outcome> confirmed;
    link.publish({.exchange = "released-missing"}, {}, "a",
                 [&](const publish_outcome& outcome) { refused = outcome; });
    further.publish({.routing_key = queue.name}, {}, "b",
                    [&](const publish_outcome& outcome) { confirmed = outcome; });
    CHECK(link.unconfirmed_count() == 2);
    dispatch_until(link, [&] { return refused && confirmed; });
    CHECK((refused->code() == reply_code::not_found && confirmed->confirmed()));
    CHECK_THROWS(loop_client::publisher{}.publish({}, {}, "c"));

    std::optional<counters> counted;
    link.read_counters([&](const counters& snapshot) { counted = snapshot; });
    dispatch_until(link, [&] { return counted.has_value(); });
    CHECK(counted->confirmed == 1);
    close_and_dispatch(link);
}

TEST_CASE("v7: a loop client pauses, resumes and changes its prefetch") {
    const test_queue queue;
    loop_client link{broker_url()};
    std::string bodies;
    const auto tasks = link.consume(queue.name, {.prefetch_count = 1},
                                    [&](const delivery& message) { bodies += message.body(); });
    int done_count = 0;
    const auto on_done = [&](const failure& fault) {
        CHECK_FALSE(fault);
        ++done_count;
    };
    link.set_prefetch(tasks, 2, on_done);
    dispatch_until(link, [&] { return done_count == 1; });
    link.pause(tasks, on_done);
    dispatch_until(link, [&] { return done_count == 2; });
    queue.fill({"a", "b"});
    CHECK(queue.owner.request(spec::queue::declare{.queue = queue.name, .passive = true})
              ->message_count == 2);
    link.resume(tasks, on_done);
    dispatch_until(link, [&] { return done_count == 3 && bodies.size() == 2; });
    CHECK(bodies == "ab");
    close_and_dispatch(link);
}

TEST_CASE("v7: a loop client settles the delivery of a handler that throws") {
    for (const on_throw action :
         {on_throw::requeue, on_throw::requeue_uncounted, on_throw::reject}) {
        CAPTURE(action);
        const test_queue queue;
        queue.fill({"a", "b"});
        loop_client link{
            broker_url(),
            {.on_error = [](const failure&) {}, .on_throw = action, .requeue_pause = 1ms}};
        std::string bodies;
        link.consume(queue.name, {.prefetch_count = 1}, [&](const delivery& message) {
            bodies += message.body();
            if (bodies == "a")
                throw std::runtime_error{"the first attempt fails"};
            link.ack(message);
        });
        dispatch_until(link, [&] { return bodies.ends_with('b'); });
        CHECK(bodies == (action == on_throw::reject ? "ab" : "aab"));
        close_and_dispatch(link);
    }
}

TEST_CASE("v7: without on_throw, an exception leaves dispatch and is reported") {
    const test_queue queue;
    queue.fill({"a"});
    std::error_code reported;
    loop_client link{broker_url(),
                     {.on_error = [&](const failure& fault) { reported = fault.code; }}};
    link.consume(queue.name, {}, [](const delivery&) { throw std::domain_error{"it fails"}; });
    CHECK_THROWS_AS(dispatch_until(link, [] { return false; }), std::domain_error);
    dispatch_until(link, [&] { return static_cast<bool>(reported); });
    CHECK(reported == errc::handler_failed);
    close_and_dispatch(link);
}

TEST_CASE("v7: each on_close keeps acknowledgements and returns the other messages") {
    const test_queue queue{"quorum"};
    for (const on_close action :
         {on_close::automatic, on_close::keep_attempts, on_close::keep_order, on_close::plain}) {
        CAPTURE(action);
        queue.fill({"a", "b"});
        for (const char* body : {"a", "b"}) {
            const auto tasks =
                queue.owner.open_consumer(queue.name, {.prefetch_count = 2, .on_close = action});
            const delivery task = tasks.next_within(60s).value();
            CHECK(task.body() == body);
            tasks.ack(task);
            tasks.close();
        }
    }
}

TEST_CASE("v7: a call carries its timeout in milliseconds") {
    const test_queue queue;
    const auto tasks = blocking::work_queue::open(queue.owner, queue.name, {.timeout = 60s});
    const auto call = tasks.start_call("a");
    const auto requests = queue.owner.open_consumer(queue.name);
    const delivery request = requests.next_within(60s).value();
    CHECK(request.properties().headers.value().get<int>("taskwire-call-timeout") == 60'000);
    requests.reply(request, "b");
    CHECK(call.get().output() == "b");
    tasks.close();
}

} // namespace
} // namespace taskwire::v7_client
