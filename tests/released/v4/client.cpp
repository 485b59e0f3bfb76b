/// What main 53e62da added to the client, on the broker of $AMQP_URL: work queues, blocking and on
/// Asio.
#include <doctest/doctest.h>

#include <concepts>
#include <cstdlib>
#include <future>
#include <random>
#include <string>

#include <asio/thread_pool.hpp>
#include <asio/use_future.hpp>

#include <taskwire/taskwire.hpp>
#include <taskwire/work_queue.hpp>

namespace taskwire::v4_client {
namespace {

using namespace std::chrono_literals;

const char* broker_url() {
    const char* const url = std::getenv("AMQP_URL");
    REQUIRE(url != nullptr);
    return url;
}

/// Plays a worker of that release, on a queue that the broker deletes with its consumer.
struct old_worker {
    blocking::client on{broker_url(), blocking::timing{.call_timeout = 60s}};
    std::string queue = "released-" + std::to_string(std::random_device{}());
    blocking::consumer tasks;

    old_worker() {
        on.request(spec::queue::declare{.queue = queue, .durable = true, .auto_delete = true});
        tasks = on.open_consumer(queue, {.no_ack = true});
    }

    delivery take() const { return tasks.next_within(60s).value(); }

    /// Replies to the next task with its own body.
    void echo(int status) const {
        const delivery task = take();
        const spec::basic::properties asked = task.properties();
        CHECK(asked.reply_to.value().starts_with(queue + ".reply.")); // permissions name this
        table headers;
        headers.append("reply-task-id", asked.message_id.value());
        headers.append("reply-status", status);
        headers.append("reply-attempt", 2);
        if (status != 0) {
            headers.append("taskwire-error", "exit status " + std::to_string(status) + ": why");
            headers.append("reply-stderr", "why\n");
        }
        const spec::basic::properties reply{.headers = headers.view(),
                                            .correlation_id = asked.correlation_id};
        CHECK(on.open_publisher()
                  .publish({.routing_key = asked.reply_to.value()}, reply, task.body())
                  .confirmed());
    }
};

template <std::semiregular Handle>
void check_empty() {
    CHECK_FALSE(static_cast<bool>(Handle{}));
}

TEST_CASE("v4: the handles of work queues can be empty") {
    check_empty<class work_queue>();
    check_empty<class blocking::work_queue>();
    check_empty<blocking::pending<std::string>>();
    check_empty<blocking::pending<task_result>>();
}

TEST_CASE("v4: a submitted task, as an old worker reads it") {
    const old_worker worker;
    const auto queue = blocking::work_queue::open(worker.on, worker.queue);
    table headers;
    headers.append("colour", "red");
    CHECK(queue.submit("a", {.id = "m-1",
                             .ttl = 1h,
                             .priority = 3,
                             .type = "mail",
                             .content_type = "text/plain",
                             .headers = headers.view()}) == "m-1");
    const delivery task = worker.take();
    const spec::basic::properties sent = task.properties();
    CHECK((task.body() == "a" && sent.message_id == "m-1" && sent.delivery_mode == 2));
    CHECK((sent.expiration == "3600000" && sent.priority == 3 && sent.timestamp.has_value()));
    CHECK((sent.type == "mail" && sent.content_type == "text/plain"));
    CHECK((task.headers().find("colour").value().as_string() == "red"));

    const blocking::pending<std::string> started = queue.start_submit("b");
    CHECK((worker.take().properties().message_id == started.get()));
    CHECK((queue && started && started.is_ready()));
    CHECK(queue.submit("c") != queue.start_submit("d", {}).get());
    queue.close();
}

TEST_CASE("v4: blocking calls of an old worker") {
    const old_worker worker;
    const auto queue = blocking::work_queue::open(worker.on, worker.queue, {.timeout = 60s});
    const blocking::pending<task_result> started = queue.start_call("a", {.id = "m-1"});
    CHECK_FALSE(started.is_ready());
    worker.echo(3);
    const task_result failed = started.get();
    CHECK((!failed.ok() && failed.id() == "m-1" && failed.output() == "a"));
    CHECK((failed.status() == 3 && failed.attempt() == 2));
    CHECK((failed.error() == "exit status 3: why" && failed.stderr_tail() == "why\n"));

    const auto replying = std::async(std::launch::async, [&] {
        for (int count = 0; count < 3; ++count)
            worker.echo(0);
    });
    const task_result done = queue.call("b");
    CHECK((done.ok() && done.output() == "b" && done.status() == 0 && done.error().empty()));
    CHECK(queue.call("c", {}).output() == "c");
    CHECK(queue.start_call("d").get().output() == "d");
    replying.wait();
    queue.close(60s);
    blocking::work_queue::open(worker.on, worker.queue, {}).close({});
}

asio::awaitable<void> call_and_submit(client on, std::string name) {
    const work_queue queue = co_await work_queue::open(on, name);
    const task_result result = co_await queue.call("a");
    CHECK(result.output() == "a");
    const std::string id = co_await queue.submit("b");
    CHECK_FALSE(id.empty());
    co_await queue.close();
}

TEST_CASE("v4: a work queue on Asio, with callbacks, futures and coroutines") {
    const old_worker worker;
    std::promise<std::string> confirmed;
    asio::thread_pool pool{1};
    const client_options to = client_options::from_uri(broker_url());
    const client on = client::open(pool.get_executor(), to, asio::use_future).get();
    const work_queue queue = work_queue::open(on, worker.queue, {}, asio::use_future).get();
    CHECK(static_cast<bool>(queue));

    queue.submit("a", {.id = "m-1"}, [&](std::error_code fault, const std::string& id) {
        confirmed.set_value(fault ? fault.message() : id);
    });
    CHECK(confirmed.get_future().get() == "m-1");
    CHECK(worker.take().body() == "a");

    std::future<task_result> result = queue.call("b", {}, asio::use_future);
    worker.echo(0);
    CHECK(result.get().output() == "b");

    const strand& executor = queue.get_executor();
    auto coroutine = asio::co_spawn(executor, call_and_submit(on, worker.queue), asio::use_future);
    worker.echo(0);
    coroutine.get();
    queue.close(asio::use_future).get();
    on.close(asio::use_future).get();
}

} // namespace
} // namespace taskwire::v4_client
