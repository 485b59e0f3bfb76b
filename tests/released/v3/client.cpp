/// What main 96ad1a8 added to the client, on the broker of $AMQP_URL: blocking calls of a server,
/// and empty blocking handles.
#include <doctest/doctest.h>

#include <cstdlib>
#include <future>
#include <string>
#include <type_traits>

#include <taskwire/blocking.hpp>

namespace taskwire::v3_client {
namespace {

using namespace std::chrono_literals;

template <class Handle>
void check_empty() {
    static_assert(std::is_copy_constructible_v<Handle> && std::is_copy_assignable_v<Handle>);
    const Handle none;
    CHECK_FALSE(static_cast<bool>(none));
}

TEST_CASE("v3: a blocking handle can be empty") {
    check_empty<blocking::client>();
    check_empty<blocking::publisher>();
    check_empty<blocking::batch>();
    check_empty<blocking::consumer>();
    check_empty<blocking::rpc_client>();
    CHECK_THROWS_AS(blocking::rpc_client{}.call({.routing_key = "q"}, {}, "body"), error);
}

TEST_CASE("v3: a blocking call") {
    const char* const url = std::getenv("AMQP_URL");
    REQUIRE(url != nullptr);
    blocking::client on;
    on = blocking::client{url, blocking::timing{.call_timeout = 60s}};
    const auto queue = on.request(spec::queue::declare{.exclusive = true});
    const blocking::consumer requests = on.open_consumer(queue->queue);
    const blocking::publisher replies = on.open_publisher();
    const blocking::rpc_client calls =
        on.open_rpc_client({.call_timeout = 60s}, blocking::timeout{60s});
    CHECK((on && requests && replies && calls && blocking::batch{replies}));

    const spec::basic::publish method{.routing_key = queue->queue};
    auto reply = std::async(std::launch::async, [&] { return calls.call(method, {}, "12"); });
    const delivery request = requests.next_within(60s).value();
    const spec::basic::properties asked = request.properties();
    CHECK(request.body() == "12");
    CHECK(replies
              .publish({.routing_key = asked.reply_to.value()},
                       {.correlation_id = asked.correlation_id}, "144")
              .confirmed());
    CHECK(reply.get().body() == "144");

    std::error_code fault;
    try {
        calls.call(method, {.type = "unanswered"}, "13", 10ms);
    } catch (const error& thrown) {
        fault = thrown.code();
    }
    CHECK(fault == errc::call_timed_out);
    calls.close(60s);
    on.open_rpc_client().close();
    on.open_rpc_client({}, {}).close({});
    on.close();
}

} // namespace
} // namespace taskwire::v3_client
