/// Every operation of the Asio API, with every kind of completion token, on the broker of
/// $AMQP_URL. package/install_test.py compiles this file alone, so it uses no other test code.
#include <doctest/doctest.h>

#include <cstdlib>
#include <future>
#include <string>
#include <thread>

#include <asio/bind_executor.hpp>
#include <asio/co_spawn.hpp>
#include <asio/executor_work_guard.hpp>
#include <asio/io_context.hpp>
#include <asio/redirect_error.hpp>
#include <taskwire/client.hpp>

namespace taskwire {
namespace {

using namespace std::chrono_literals;

std::string broker() {
    const char* const url = std::getenv("AMQP_URL");
    REQUIRE(url != nullptr);
    return url;
}

/// An io_context that a thread runs.
struct context {
    asio::io_context io;
    asio::executor_work_guard<asio::io_context::executor_type> work = asio::make_work_guard(io);
    std::thread thread{[this] { io.run(); }};

    ~context() {
        work.reset();
        thread.join();
    }
};

template <class Result>
Result finish(std::future<Result> result) {
    REQUIRE(result.wait_for(60s) == std::future_status::ready);
    return result.get();
}

asio::awaitable<void> use_connection() {
    const connect_options options = connect_options::from_uri(broker());
    const connection link =
        co_await connection::connect(co_await asio::this_coro::executor, options);
    CHECK(link);
    CHECK(link.server_properties().find("product")->as_string() == "RabbitMQ");
    const channel first = co_await link.open_channel();
    const auto queue = co_await first.request(spec::queue::declare{.exclusive = true});
    const std::string name{queue->queue};
    const spec::basic::publish method{.routing_key = name};
    co_await first.publish(method, {}, "one");
    co_await first.publish(method, {}, std::string{"two"});
    const reply<spec::basic::get> got = co_await first.request(spec::basic::get{.queue = name});
    CHECK_FALSE(got.empty);
    CHECK(got.message.body() == "one");
    CHECK(got.message.channel() == first.id());
    const settle_result settled =
        co_await first.send(spec::basic::ack{.delivery_tag = got.message.delivery_tag()});
    CHECK(settled == settle_result::sent);

    const publisher sender = co_await publisher::open(link);
    co_await sender.ready();
    const publish_outcome outcome = co_await sender.publish(
        {.routing_key = name, .mandatory = true}, {.message_id = "three"}, "three");
    CHECK(outcome.confirmed());
    const publish_outcome again = co_await sender.publish_again(outcome);
    CHECK(again.code() == errc::message_not_kept);
    co_await sender.drain();
    co_await sender.close();

    const consumer tasks = co_await consumer::open(link, name, {.prefetch_count = 0});
    const delivery two = co_await tasks.next();
    CHECK(two.body() == "two");
    CHECK(two.exchange().empty());
    CHECK(two.routing_key() == name);
    CHECK_FALSE(two.consumer_tag().empty());
    CHECK_FALSE(two.redelivered());
    CHECK(two.delivery_count() == 0);
    CHECK(two.acquired_count() == 0);
    CHECK(two.size() > two.body().size());
    const std::optional<delivery> three = co_await tasks.next_within(10s);
    REQUIRE(three);
    CHECK(three->properties().message_id == "three");
    CHECK(co_await tasks.ack_up_to(*three) == settle_result::sent);
    CHECK(co_await tasks.ack(two) == settle_result::unknown);
    CHECK(co_await tasks.nack(two.id(), true) == settle_result::unknown);
    CHECK(co_await tasks.reject(two.id(), true) == settle_result::unknown);
    const auto counts =
        co_await tasks.request(spec::queue::declare{.queue = name, .passive = true});
    CHECK(counts->consumer_count == 1);
    co_await tasks.cancel();
    co_await tasks.close();
    co_await first.close();
    co_await link.close();
    const close_reason reason = co_await link.wait_closed();
    CHECK_FALSE(reason.code);
}

asio::awaitable<void> use_client() {
    const client_options options = client_options::from_uri(broker());
    const client session = co_await client::open(co_await asio::this_coro::executor, options);
    CHECK(session);
    session.reconnect_now();
    const table server = co_await session.server_properties();
    CHECK_FALSE(server.empty());
    const auto queue = co_await session.request(spec::queue::declare{.exclusive = true});
    const publisher sender = co_await session.open_publisher();
    const publish_outcome outcome =
        co_await sender.publish({.routing_key = queue->queue}, {}, "task");
    CHECK(outcome.confirmed());
    const consumer tasks = co_await session.open_consumer(queue->queue);
    const delivery task = co_await tasks.next();
    CHECK(co_await tasks.ack(task) == settle_result::sent);
    const channel other = co_await session.open_channel();
    CHECK(other);
    CHECK(tasks);
    CHECK(sender);
    // The broker may refuse the update, because the client logged in with a password, not a token.
    std::error_code refusal;
    co_await session.update_secret("guest", "renewed",
                                   asio::redirect_error(asio::use_awaitable, refusal));
    co_await session.close();
    const close_reason reason = co_await session.wait_closed();
    CHECK_FALSE(reason.by_peer);
}

TEST_CASE("operations complete in coroutines") {
    context background;
    asio::io_context& io = background.io;
    finish(asio::co_spawn(io, use_connection(), asio::use_future));
    finish(asio::co_spawn(io, use_client(), asio::use_future));
}

TEST_CASE("operations complete through futures") {
    context background;
    asio::io_context& io = background.io;
    const auto token = asio::use_future;
    const auto link =
        finish(connection::connect(io.get_executor(), connect_options::from_uri(broker()), token));
    const auto channel = finish(link.open_channel(token));
    const auto queue = finish(channel.request(spec::queue::declare{.exclusive = true}, token));
    const std::string name{queue->queue};
    finish(channel.publish({.routing_key = name}, {}, "zero", token));
    const auto sender = finish(publisher::open(link, {.on_loss = on_loss::publish_again}, token));
    finish(sender.ready(token));
    const auto outcome =
        finish(sender.publish({.routing_key = "nobody", .mandatory = true}, {}, "one", token));
    CHECK(outcome.what() == publish_outcome::kind::returned);
    CHECK(outcome.code() == reply_code::no_route);
    CHECK(finish(sender.publish_again(outcome, token)).what() == publish_outcome::kind::returned);
    finish(sender.drain(token));
    const auto tasks = finish(consumer::open(link, name, {}, token));
    const auto zero = finish(tasks.next(token));
    CHECK(finish(tasks.next_within(1ms, token)) == std::nullopt);
    CHECK(finish(tasks.ack(zero, token)) == settle_result::sent);
    CHECK(finish(channel.send(spec::basic::ack{.delivery_tag = 9}, token)) ==
          settle_result::unknown);
    finish(tasks.cancel(token));
    finish(tasks.close(token));
    finish(sender.close(token));
    finish(channel.close(token));
    finish(link.close(token));
    CHECK_FALSE(finish(link.wait_closed(token)).by_peer);
    CHECK_THROWS_AS(finish(link.open_channel(token)), error);
}

TEST_CASE("operations complete through callbacks") {
    asio::io_context io;
    int called = 0;
    const auto on_end = [&](std::error_code fault) {
        CHECK_FALSE(fault);
        ++called;
    };
    client session;
    const auto take_one = [&](std::error_code, const consumer& tasks) {
        tasks.next(asio::bind_executor(io, [&, tasks](std::error_code, const delivery& task) {
            tasks.ack(task, [&](settle_result result) {
                called += result == settle_result::sent ? 1 : 0;
                session.close(on_end);
            });
        }));
    };
    const client_options options = client_options::from_uri(broker());
    client::open(io.get_executor(), options, [&](std::error_code fault, client opened) {
        session = opened;
        REQUIRE_FALSE(fault);
        opened.wait_closed([&](const close_reason&) { ++called; });
        opened.server_properties([&](std::error_code, const table&) { ++called; });
        opened.open_channel([&](std::error_code, const channel&) { ++called; });
        opened.request(spec::queue::declare{.exclusive = true},
                       [&, opened](std::error_code, const reply<spec::queue::declare>& queue) {
                           const std::string name{queue->queue};
                           opened.open_publisher(
                               {}, [&, opened, name](std::error_code, const publisher& sender) {
                                   sender.publish({.routing_key = name}, {}, "task",
                                                  [&](const publish_outcome& outcome) {
                                                      called += outcome.confirmed() ? 1 : 0;
                                                  });
                                   sender.close([&, opened, name](std::error_code ended) {
                                       on_end(ended);
                                       opened.open_consumer(name, {}, take_one);
                                   });
                               });
                       });
    });
    io.run_for(60s);
    CHECK(called == 7);
}

} // namespace
} // namespace taskwire
