/// What main 5aebf63 added to the client, on the broker of $AMQP_URL: handlers, calls, dialling,
/// hooks and the blocking handles.
#include <doctest/doctest.h>

#include <cstdlib>
#include <stdexcept>
#include <string>

#include <asio/connect.hpp>
#include <asio/use_future.hpp>
#include <taskwire/taskwire.hpp>

namespace taskwire::v2_client {
namespace {

using namespace std::chrono_literals;

std::string broker() {
    const char* const url = std::getenv("AMQP_URL");
    REQUIRE(url != nullptr);
    return url;
}

void run(asio::awaitable<void> program) {
    asio::io_context io;
    auto result = asio::co_spawn(io, std::move(program), asio::use_future);
    io.run_for(60s);
    REQUIRE(result.wait_for(0s) == std::future_status::ready);
    result.get();
}

asio::awaitable<asio::ip::tcp::socket> dial_directly(endpoint where) {
    const auto executor = co_await asio::this_coro::executor;
    asio::ip::tcp::resolver names{executor};
    asio::ip::tcp::socket socket{executor};
    const auto found = names.resolve(where.host, std::to_string(where.port));
    co_await asio::async_connect(socket, found, asio::use_awaitable);
    co_return socket;
}

response square(const delivery& request) {
    const int number = std::stoi(std::string{request.body()});
    response reply{std::to_string(number * number)};
    reply.content_type = "text/plain";
    reply.headers.append("exact", true);
    return reply;
}

asio::awaitable<void> serve_calls() {
    client_options options = client_options::from_uri(broker());
    options.connect.dial = dial_with(dial_directly);
    options.connect.queue_names_kept = 16;
    const auto lines = std::make_shared<int>(0);
    options.connect.on_log = [lines](log_level, std::string_view, std::string_view) { ++*lines; };
    const client on = co_await client::open(co_await asio::this_coro::executor, options);
    const auto declared = co_await on.request(spec::queue::declare{.exclusive = true});
    const std::string queue = co_await on.queue_name(declared->queue);
    const consumer requests = co_await on.open_consumer(queue);
    co_await requests.pause();
    co_await requests.set_prefetch(2);
    co_await requests.resume();
    requests.run(square, {.concurrency = 2, .on_throw = on_throw::reject},
                 with_reason([](const auto&...) {}));

    const rpc_client calls = co_await rpc_client::open(on, {.call_timeout = 30s});
    const spec::basic::publish method{.routing_key = queue};
    const delivery reply = co_await calls.call(method, {}, "12");
    CHECK(reply.body() == "144");
    CHECK(reply.headers().find("exact")->as_bool() == true);
    CHECK_FALSE(reply.headers_fault());
    CHECK_FALSE(reply.stream_offset());
    std::error_code refusal;
    try {
        co_await calls.call_within(30s, method, {}, "no number");
    } catch (const error& thrown) {
        refusal = thrown.code();
    }
    CHECK(refusal == errc::call_failed);
    CHECK(calls);
    CHECK_FALSE(calls.reason());
    CHECK(calls.get_executor() == on.get_executor());
    co_await calls.close();
    co_await requests.drain();
    const counters counted = co_await on.read_counters();
    CHECK(counted.delivered == 4);
    CHECK_FALSE(on.reason());
    co_await on.close();
    CHECK(*lines > 0);
}

asio::awaitable<void> get_messages() {
    const client on = co_await client::open(co_await asio::this_coro::executor,
                                            client_options::from_uri(broker()));
    const publisher out = co_await on.open_publisher();
    const auto queue = co_await out.request(spec::queue::declare{.exclusive = true});
    const spec::basic::publish method{.routing_key = queue->queue};
    const publish_outcome outcome = co_await out.publish(method, {}, "one");
    CHECK(outcome.confirmed());
    const spec::basic::get get{.queue = queue->queue};
    const got first = co_await out.request(get);
    const settle_result returned = co_await out.nack(first.message.id(), true);
    CHECK(returned == settle_result::sent);
    co_await out.close();
    const got again = co_await on.request(get);
    const settle_result done = co_await on.ack(again.message.id());
    CHECK(done == settle_result::sent);
    co_await on.close();
}

TEST_CASE("v2: a handler serves calls over a dialled connection") {
    run(serve_calls());
}

TEST_CASE("v2: a publisher and a client settle what basic.get brings") {
    run(get_messages());
}

TEST_CASE("v2: the blocking handles") {
    const blocking::client on{broker(), blocking::timing{.call_timeout = 60s, .linger = 1ms}};
    const owned<spec::queue::declare_ok> queue =
        on.request(spec::queue::declare{.exclusive = true});
    CHECK(on.queue_name(queue->queue) == queue->queue);
    const spec::basic::publish method{.routing_key = queue->queue, .mandatory = true};
    const blocking::publisher out = on.open_publisher({}, blocking::timeout{60s});
    CHECK(out.publish(method, {}, "0").confirmed());
    const got first = on.request(spec::basic::get{.queue = queue->queue});
    CHECK(on.ack(first.message.id()) == settle_result::sent);
    CHECK(on.nack(first.message.id(), true) != settle_result::sent);
    CHECK(on.reject(first.message.id(), true) != settle_result::sent);

    const blocking::batch many{out};
    CHECK(many.take_unconfirmed().empty());
    for (std::uint64_t index = 0; index < 4; ++index)
        CHECK(many.publish(method, {}, "task") == index);
    many.publish({.routing_key = "released.none", .mandatory = true}, {}, "lost", 60s);
    const std::vector<blocking::batch::unconfirmed> failed = many.wait();
    REQUIRE(failed.size() == 1);
    CHECK(failed[0].index == 4);
    CHECK(failed[0].outcome.code() == reply_code::no_route);
    out.close();

    const blocking::consumer in = on.open_consumer(queue->queue, {}, {});
    CHECK(in.ack(in.next().value().id()) == settle_result::sent);
    CHECK(in.ack_up_to(in.next_within(60s).value().id()) == settle_result::sent);
    CHECK(in.nack(in.next().value().id(), false) == settle_result::sent);
    CHECK(in.reject(in.next().value().id(), false) == settle_result::sent);
    in.pause();
    in.set_prefetch(5);
    in.resume();
    CHECK_FALSE(on.stop_requested());
    on.request_stop();
    CHECK_FALSE(in.next());
    in.cancel();
    in.close();
    CHECK(on.request(spec::queue::purge{.queue = queue->queue})->message_count == 0);
    CHECK(on.read_counters().confirmed == 5);
    on.close();
}

/// Compiled, and never called: they would change the process or need another broker.
[[maybe_unused]] void compile(const blocking::client& on, const dial_attempt& attempt,
                              asio::ip::tcp::socket socket, const connection& plain) {
    on.stop_on_signals();
    on.stop_on_signals({SIGHUP});
    on.update_secret("token", "renewed", 1s);
    [[maybe_unused]] const endpoint& where = attempt.where();
    [[maybe_unused]] const strand& executor = attempt.get_executor();
    attempt.get_cancellation_slot().clear();
    attempt.connected(std::move(socket));
    attempt.failed(errc::dial_failed, "text");
    attempt.failed(std::current_exception());
    plain.read_counters([](const counters&) {});
    rpc_client::open(plain, {}, [](const auto&...) {});
    [[maybe_unused]] const std::optional<close_reason> why = plain.reason();
}

} // namespace
} // namespace taskwire::v2_client
