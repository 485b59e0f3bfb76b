/// What main eb07a5e added to the client, on the broker of $AMQP_URL: waiting for a call and
/// cancelling it, consumers on demand, and consumers that share a channel.
#include <doctest/doctest.h>

#include <cstdlib>
#include <future>
#include <random>
#include <string>
#include <system_error>

#include <asio/thread_pool.hpp>
#include <asio/use_future.hpp>

#include <taskwire/blocking.hpp>
#include <taskwire/taskwire.hpp>

namespace taskwire::v5_client {
namespace {

using namespace std::chrono_literals;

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
        const table arguments{{"x-expires", 60'000}};
        owner.request(spec::queue::declare{.queue = name, .durable = true, .arguments = arguments});
    }

    void publish(std::string_view body) const {
        const publish_outcome outcome = owner.open_publisher().publish(
            {.routing_key = name}, {.delivery_mode = delivery_mode::persistent}, body);
        CHECK((outcome.confirmed() && !outcome.may_be_duplicated()));
    }
};

TEST_CASE("v5: waiting for a call, and cancelling it") {
    const test_queue queue;
    const auto tasks = blocking::work_queue::open(queue.owner, queue.name, {.timeout = 60s});
    const blocking::pending<std::string> submitted = tasks.start_submit("a", {.id = "m-1"});
    CHECK(submitted.wait_for(60s));
    submitted.cancel(); // it has ended
    CHECK(submitted.get() == "m-1");

    const blocking::pending<task_result> call = tasks.start_call("b");
    CHECK_FALSE(call.wait_for(1ms));
    call.cancel();
    try {
        call.get();
        FAIL("a cancelled call has a result");
    } catch (const error& fault) {
        CHECK(fault.code() == std::errc::operation_canceled);
    }
    tasks.close();
}

TEST_CASE("v5: closing a client submits the tasks in flight") {
    const test_queue queue;
    const blocking::client producer{broker_url(), blocking::timing{.call_timeout = 60s}};
    const auto submitted =
        blocking::work_queue::open(producer, queue.name).start_submit("a", {.id = "m-1"});
    producer.close();
    CHECK(submitted.get() == "m-1");
}

TEST_CASE("v5: a consumer on demand takes its prefetch count for each resume") {
    const test_queue queue;
    for (const std::string_view body : {"a", "b", "c", "d"})
        queue.publish(body);
    asio::thread_pool pool{1};
    const client_options options = client_options::from_uri(broker_url());
    const client link = client::open(pool.get_executor(), options, asio::use_future).get();
    const consumer tasks =
        link.open_consumer(queue.name, {.on_demand = true}, asio::use_future).get();
    const spec::basic::get get{.queue = queue.name, .no_ack = true};
    std::string bodies;
    for (int round = 0; round < 2; ++round) {
        bodies += tasks.request(get, asio::use_future).get().message.body();
        tasks.resume(asio::use_future).get();
        const delivery task = tasks.next(asio::use_future).get();
        bodies += task.body();
        tasks.ack(task, asio::use_future).get();
    }
    CHECK(bodies == "abcd");
    link.close(asio::use_future).get();
}

asio::awaitable<std::string> take_one(channel shared, std::string queue) {
    const consumer tasks = co_await consumer::open_no_ack(shared, queue);
    const delivery task = co_await tasks.next();
    co_return task.body();
}

TEST_CASE("v5: consumers share a channel, with callbacks, futures and coroutines") {
    const test_queue first;
    const test_queue second;
    const test_queue third;
    first.publish("a");
    second.publish("b");
    third.publish("c");
    std::promise<consumer> opened;
    asio::thread_pool pool{1};
    const connect_options options = connect_options::from_uri(broker_url());
    const connection link =
        connection::connect(pool.get_executor(), options, asio::use_future).get();
    const channel shared = link.open_channel(asio::use_future).get();

    consumer::open_no_ack(shared, first.name, [&](std::error_code fault, const consumer& tasks) {
        CHECK_FALSE(fault);
        opened.set_value(tasks);
    });
    const consumer by_callback = opened.get_future().get();
    const consumer by_future = consumer::open_no_ack(shared, second.name, asio::use_future).get();
    auto coroutine =
        asio::co_spawn(shared.get_executor(), take_one(shared, third.name), asio::use_future);
    CHECK(by_callback.next(asio::use_future).get().body() == "a");
    CHECK(by_future.next(asio::use_future).get().body() == "b");
    CHECK(coroutine.get() == "c");
    link.close(asio::use_future).get();
}

} // namespace
} // namespace taskwire::v5_client
