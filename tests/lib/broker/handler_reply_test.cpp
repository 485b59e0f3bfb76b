#include <doctest/doctest.h>

#include <atomic>

#include <taskwire/rpc_client.hpp>

#include "service.hpp"

/// `consumer::run` with replies that cannot be sent.
namespace taskwire::test {
namespace {

response reply_as_asked(const delivery& request) {
    response result{"fine"};
    if (request.body() == "too large")
        result.body.assign(std::size_t{129} << 20U, 'x');
    else if (request.body() == "large")
        result.body.assign(std::size_t{1} << 20U, 'x');
    else if (request.body() == "long content type")
        result.content_type.assign(256, 'x');
    else if (request.body() == "bad header")
        result.headers.append("CC", "must be an array");
    return result;
}

std::future<delivery> ask(const rpc_client& calls, std::string_view queue, std::string_view body) {
    return calls.call({.routing_key = queue}, {}, body, use_future);
}

TEST_SUITE("handler") {
    TEST_CASE("a reply that cannot be sent fails its own call, and the server goes on") {
        serving source; // a plain connection, without recovery
        auto running = source.consume(source.queue).run(reply_as_asked, {}, use_future);
        const auto calls = take(rpc_client::open(source.near, {}, use_future));
        for (const auto* body : {"too large", "long content type"}) {
            const auto refusal = failure_of(ask(calls, source.queue, body));
            CHECK(refusal.code() == errc::call_failed);
            CHECK(std::string{refusal.what()}.starts_with(
                "the call failed on the server: the reply cannot be sent"));
        }
        for (int i = 0; i < 2; ++i) // on a side channel, then on the consumer's
            CHECK(take(ask(calls, source.queue, "large")).body().size() == 1U << 20U);
        CHECK(!is_ready(running));
    }

    TEST_CASE("a small reply that closes the channel fails its own call, too") {
        const lasting_queue requests;
        service server;
        server.consume(requests.queue).run(reply_as_asked, {}, use_future);
        const auto calls = take(rpc_client::open(requests.near, {}, use_future));
        CHECK(failure_of(ask(calls, requests.queue, "bad header")).code() == errc::call_failed);
        CHECK(take(ask(calls, requests.queue, "next")).body() == "fine");
    }

    TEST_CASE("a reply_to for which RabbitMQ 3.10 closes the connection does so twice at most") {
        lasting_queue requests;
        std::atomic<int> runs = 0;
        std::string body = "small";
        SUBCASE("a reply") {}
        SUBCASE("a large reply") {
            body = "large";
        }
        SUBCASE("the report of an exception") {
            body = "throw";
        }
        requests.put(body, {.reply_to = "amq.rabbitmq.reply-to.abcd.efgh"});
        const auto serve = [&runs](const delivery& request) {
            runs += request.body() == "ours" ? 0 : 1;
            if (request.body() == "throw")
                throw std::runtime_error{"no"};
            return reply_as_asked(request);
        };
        service server;
        server.consume(requests.queue).run(serve, {.on_throw = on_throw::reject}, use_future);
        const auto calls = take(rpc_client::open(requests.near, {}, use_future));
        auto pending = ask(calls, requests.queue, "ours");
        CHECK(take(std::move(pending)).body() == "fine");
        CHECK(runs <= 2);
    }
}

} // namespace
} // namespace taskwire::test
