// The lifetimes of handles, and the operations of the Asio API beyond publishing and consuming.
#include <future>

#include <asio/io_context.hpp>

#include <lib/testing/site.hpp>
#include <taskwire/loop_client.hpp>
#include <taskwire/taskwire.hpp>
#include <taskwire/work_queue.hpp>

namespace taskwire::test {
namespace {

TEST_SUITE_BEGIN("handles");

void run_to_end(asio::awaitable<void> (*coroutine)(testing::broker&)) {
    testing::broker broker;
    broker.declare_queue("jobs");
    asio::io_context io;
    std::future<void> result = asio::co_spawn(io, coroutine(broker), asio::use_future);
    io.run_for(60s);
    REQUIRE(result.wait_for(0s) == std::future_status::ready);
    result.get();
}

struct convertible_body {
    explicit operator std::string() const { return "converted"; }
};

asio::awaitable<void> pass_tokens(testing::broker& broker) {
    const auto executor = co_await asio::this_coro::executor;
    const client_options options = broker.options();
    const client session = co_await client::open(executor, options);
    const publisher sender = co_await session.open_publisher();
    co_await sender.ready(asio::use_awaitable);
    const spec::basic::publish method{.routing_key = "jobs"};
    const publish_outcome outcome =
        co_await sender.publish(method, {}, convertible_body{}, asio::use_awaitable);
    CHECK(outcome.confirmed());
    CHECK_FALSE(outcome.may_be_duplicated());

    const channel shared = co_await session.open_channel();
    broker.declare_queue("mails");
    consumer mails;
    consumer::open_no_ack(shared, "mails",
                          [&](std::error_code, const consumer& opened) { mails = opened; });
    const consumer jobs = co_await consumer::open_no_ack(shared, "jobs");
    const delivery job = co_await jobs.next(asio::use_awaitable);
    CHECK(job.body() == "converted");
    CHECK_FALSE(job.headers_fault());
    CHECK(broker.is_drained("jobs"));
    CHECK(mails);

    const publish_outcome without_token = co_await sender.publish(method, {}, convertible_body{});
    CHECK(without_token.confirmed());

    const rpc_client calls = co_await rpc_client::open(session);
    CHECK(calls);
    CHECK_FALSE(rpc_client{});
    co_await session.close();
}

TEST_CASE("use_awaitable can be passed explicitly, and a body can convert to a string") {
    run_to_end(pass_tokens);
}

asio::awaitable<void> submit_job(testing::broker& broker) {
    const auto executor = co_await asio::this_coro::executor;
    const client_options options = broker.options();
    const client session = co_await client::open(executor, options);
    const work_queue queue = co_await work_queue::open(session, "jobs");
    CHECK(queue);
    CHECK(queue.get_executor() == session.get_executor());
    const task_options task{.id = "m-1"};
    const std::string id = co_await queue.submit("a", task, asio::use_awaitable);
    CHECK(id == "m-1");
    std::string second_id;
    queue.submit("b", {.id = "m-2"},
                 [&](std::error_code, const std::string& confirmed) { second_id = confirmed; });
    co_await queue.close();
    CHECK(second_id == "m-2");
    CHECK(broker.bodies("jobs") == texts{"a", "b"});
    co_await session.close();
}

TEST_CASE("a work queue on Asio submits a task and closes") {
    run_to_end(submit_job);
}

TEST_CASE("a blocking handle is true unless it is empty") {
    CHECK_FALSE(blocking::rpc_client{});
    CHECK_FALSE(blocking::work_queue{});
    CHECK_FALSE(blocking::pending<std::string>{});

    testing::broker broker;
    broker.declare_queue("jobs");
    const blocking::client session{broker.options()};
    const auto queue = blocking::work_queue::open(session, "jobs");
    const auto submitted = queue.start_submit("a", {.id = "m-1"});
    CHECK((queue && submitted));
    CHECK(submitted.get() == "m-1");
}

TEST_CASE("a closed blocking RPC client makes no call") {
    testing::broker broker;
    broker.declare_queue("jobs");
    const blocking::client session{broker.options()};
    const blocking::rpc_client calls = session.open_rpc_client();
    CHECK(calls);
    calls.close();
    CHECK_THROWS_AS(calls.call({.routing_key = "jobs"}, {}, "a"), error);
    CHECK(broker.is_drained("jobs"));
}

TEST_CASE("an empty publisher of a loop client throws") {
    CHECK_THROWS_AS(loop_client::publisher{}.publish({}, {}, "a", [](const publish_outcome&) {}),
                    error);
}

TEST_CASE("a loop client refuses a malformed URI") {
    CHECK_THROWS_AS(loop_client{"http://localhost"}, std::system_error);
}

TEST_SUITE_END();

} // namespace
} // namespace taskwire::test
