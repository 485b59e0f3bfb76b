#include <doctest/doctest.h>

#include <algorithm>

#include <asio/bind_cancellation_slot.hpp>

#include <taskwire/rpc_client.hpp>

#include "serving.hpp"

/// Requests and replies.
namespace taskwire::test {
namespace {

std::future<delivery> call_queue(const rpc_client& calls, std::string_view queue,
                                 std::string_view body = "",
                                 std::chrono::milliseconds longest = 10min) {
    return calls.call_within(longest, {.routing_key = queue}, {}, body, use_future);
}

response exclaim(const delivery& request) {
    if (request.body().empty())
        throw std::runtime_error{"nothing\nto say"};
    response result{std::string{request.body()} + "!"};
    result.content_type = "text/plain";
    return result;
}

TEST_SUITE("rpc") {
    TEST_CASE("replies find their calls in any order, and once") {
        serving with;
        const auto from = with.consume(with.queue, {.no_ack = true});
        auto calls = take(rpc_client::open(with.near, {}, use_future));
        auto first = call_queue(calls, with.queue);
        auto second = call_queue(calls, with.queue, "", std::chrono::milliseconds::max());
        calls = {}; // they go on without a handle
        const auto one = take(from.next(use_future));
        const auto two = take(from.next(use_future));
        const auto expiration = std::stol(std::string{one.properties().expiration.value_or("0")});
        CHECK((expiration > 500'000 && expiration <= 600'000));
        CHECK(!two.properties().expiration);
        with.answer(two, "2");
        with.answer(two, "again");
        with.answer(one, "1");
        CHECK(take(std::move(first)).body() == "1");
        CHECK(take(std::move(second)).body() == "2");
    }

    TEST_CASE("run replies with what its handler returns or throws") {
        serving with;
        with.fill(1); // without reply_to
        with.consume(with.queue).run(exclaim, {.on_throw = on_throw::reject}, use_future);
        const auto calls = take(rpc_client::open(with.near, {.unsent_bytes_max = 1}, use_future));
        const std::string large(1'000'000, 'x');
        auto first = call_queue(calls, with.queue, large);
        const auto reply = take(call_queue(calls, with.queue, "a"));
        CHECK(reply.body() == "a!");
        CHECK(reply.properties().content_type == "text/plain");
        CHECK((take(std::move(first)).body() == large + "!"));
        CHECK(text_of_failure(call_queue(calls, with.queue)) ==
              "the call failed on the server: nothing?to say");
    }

    TEST_CASE("a call without a reply ends with a reason") {
        asio::cancellation_signal stop;
        std::promise<std::error_code> cancelled;
        const serving with;
        const auto calls = take(rpc_client::open(with.near, {.call_count_max = 2}, use_future));
        auto patient = call_queue(calls, with.queue);
        CHECK(failure_of(call_queue(calls, "no such queue")).code() == reply_code::no_route);
        CHECK(failure_of(call_queue(calls, with.queue, "", 20ms)).code() == errc::call_timed_out);
        CHECK(failure_of(call_queue(calls, std::string(256, 'q'))).code() == errc::string_too_long);
        calls.call(
            {.routing_key = with.queue}, {}, "",
            asio::bind_cancellation_slot(stop.slot(), [&](std::error_code what, const delivery&) {
                cancelled.set_value(what);
            }));
        CHECK(failure_of(call_queue(calls, with.queue)).code() == errc::window_full);
        asio::post(calls.get_executor(), [&] { stop.emit(asio::cancellation_type::terminal); });
        CHECK(take(cancelled.get_future()) == asio::error::operation_aborted);
        CHECK(!calls.reason());
        take(calls.close(use_future));
        CHECK(calls.reason());
        CHECK(failure_of(std::move(patient)).code() == errc::channel_closed);
        CHECK(failure_of(call_queue(calls, with.queue)).code() == errc::channel_closed);
    }

    TEST_CASE("the request of a lost server goes to the next one") {
        serving with;
        const auto calls = take(rpc_client::open(with.near, {}, use_future));
        auto pending = call_queue(calls, with.queue, "a");
        const auto lost = with.consume(with.queue);
        take(lost.next(use_future));
        take(lost.close(use_future));
        with.consume(with.queue).run(exclaim, {}, use_future);
        CHECK(take(std::move(pending)).body() == "a!");
    }

    TEST_CASE("a client's calls go on with another channel") {
        serving server;
        restored with{shared_broker()};
        const auto calls = take(rpc_client::open(with.near, {}, use_future));
        SUBCASE("after a refusal") {
            auto pending = call_queue(calls, server.queue, "a");
            auto wrong = calls.call({.exchange = "no such exchange"}, {}, "", use_future);
            CHECK(failure_of(std::move(wrong)).code() == reply_code::not_found);
            CHECK(failure_of(std::move(pending)).code() == reply_code::not_found);
        }
        SUBCASE("after a loss") {
            auto pending = call_queue(calls, server.queue, "a");
            with.lose();
            CHECK(failure_of(std::move(pending)).code() == reply_code::not_implemented);
        }
        auto next = call_queue(calls, server.queue, "b");
        server.consume(server.queue).run(exclaim, {}, use_future);
        CHECK(take(std::move(next)).body() == "b!");
    }

    TEST_CASE("a server-named queue tells its present name") {
        restored with{shared_broker()};
        const auto first =
            take(with.near.request(spec::queue::declare{.exclusive = true}, use_future));
        auto name = take(with.near.queue_name(first->queue, use_future));
        CHECK(name == first->queue);
        for (int losses = 0; losses < 2; ++losses) {
            with.lose();
            with.seen.recovered();
            const auto last =
                std::exchange(name, take(with.near.queue_name(first->queue, use_future)));
            CHECK(name != last);
            with.request(spec::queue::declare{.queue = name, .passive = true});
        }
        with.request(spec::queue::delete_{.queue = name});
        CHECK(take(with.near.queue_name(first->queue, use_future)) == first->queue);
    }

    TEST_CASE("the first name of a server-named queue stays valid in requests") {
        restored with{shared_broker()};
        const auto request = [&](const auto& method) {
            return take(with.near.request(method, use_future));
        };
        const std::string first{request(spec::queue::declare{.exclusive = true})->queue};
        request(spec::queue::bind{first, "amq.direct", first, {}});
        with.lose();
        with.seen.recovered();
        const auto present = take(with.near.queue_name(first, use_future));
        const auto sender = take(with.near.open_publisher({}, use_future));
        const auto is_routed = [&] {
            const spec::basic::publish to{
                .exchange = "amq.direct", .routing_key = present, .mandatory = true};
            return take(sender.publish(to, {}, "news", use_future)).confirmed();
        };
        CHECK(is_routed());
        CHECK(request(spec::queue::purge{.queue = first})->message_count == 1);
        request(spec::queue::unbind{first, "amq.direct", first, {}});
        CHECK_FALSE(is_routed());
        request(spec::queue::bind{first, "amq.direct", first, {}});
        CHECK(is_routed());
        CHECK(request(spec::queue::delete_{.queue = first})->message_count == 1);
        CHECK_FALSE(is_routed());
    }
}

TEST_SUITE("fault") {
    TEST_CASE("1,000 calls in flight through a restart: each ends once") {
        constexpr std::size_t count = 1'000;
        std::vector<int> ends(2 * count);
        mailbox results;
        const private_broker node;
        restored server{node.options()};
        restored caller{node.options()};
        server.request(spec::queue::declare{.queue = "calls", .durable = true});
        const auto from =
            take(server.near.open_consumer("calls", {.prefetch_count = 0}, use_future));
        const auto calls = take(rpc_client::open(
            caller.near, {.call_timeout = 10min, .waiting_bytes_max = 5'000}, use_future));
        const auto call_from = [&](std::size_t first) {
            for (auto i = first; i < first + count; ++i)
                calls.call({.routing_key = "calls"}, {}, std::to_string(i),
                           [&, i](std::error_code what, const delivery& reply) {
                               ++ends[i];
                               const bool is_its_own = reply.body() == std::to_string(i) + "!";
                               results.put(is_its_own ? "answered" : what.message());
                           });
        };
        call_from(0);
        for (std::size_t i = 0; i < count; ++i)
            take(from.next(use_future));
        from.run(exclaim, {}, use_future);
        node.kill();
        const auto why = caller.seen.lost().why.code.message();
        for (std::size_t i = 0; i < count; ++i)
            CHECK(results.next() == why);
        call_from(count); // these wait for the broker
        CHECK(text_of_failure(call_queue(calls, "calls", "", 1ms)).ends_with("was not sent"));
        CHECK(failure_of(call_queue(calls, "calls", std::string(1'001, 'x'))).code() ==
              errc::window_full);
        node.resume();
        for (std::size_t i = 0; i < count; ++i)
            CHECK(results.next() == "answered");
        take(from.drain(use_future));
        take(caller.near.close(use_future));
        CHECK(std::ranges::count(ends, 1) == std::ssize(ends));
    }
}

} // namespace
} // namespace taskwire::test
