/// The replies of format 4, as the library's work queues read them. format4_test.py has the rest.
#include <doctest/doctest.h>

#include <string>

#include <taskwire/blocking.hpp>
#include <taskwire/testing.hpp>
#include <taskwire/work_queue.hpp>

namespace taskwire {
namespace {

using namespace std::chrono_literals;

/// Returns the result of a call whose reply has these headers and the task's id.
task_result result_of_reply(table headers) {
    const testing::broker broker;
    const blocking::client client{broker.options()};
    client.request(spec::queue::declare{.queue = "tasks", .durable = true});
    const blocking::consumer tasks = client.open_consumer("tasks");
    const auto queue = blocking::work_queue::open(client, "tasks", {.timeout = 60s});
    const blocking::pending<task_result> call = queue.start_call("a", {.id = "m-1"});

    const delivery task = tasks.next_within(60s).value();
    const spec::basic::properties request = task.properties();
    headers.append("reply-task-id", "m-1");
    const spec::basic::properties reply{.headers = headers.view(),
                                        .correlation_id = request.correlation_id};
    REQUIRE(client.open_publisher()
                .publish({.routing_key = request.reply_to.value()}, reply, "output")
                .confirmed());
    return call.get();
}

TEST_CASE("the reply of a task that has succeeded") {
    const task_result result = result_of_reply({{"reply-status", 0}, {"reply-attempt", 2}});
    CHECK(result.ok());
    CHECK(result.output() == "output");
    CHECK(result.status() == 0);
    CHECK(result.attempt() == 2);
}

TEST_CASE("the reply of a task that has failed") {
    const task_result result = result_of_reply({{"reply-status", 3},
                                                {"reply-attempt", 2},
                                                {"taskwire-error", "exit status 3: why"},
                                                {"reply-stderr", "why\n"}});
    CHECK_FALSE(result.ok());
    CHECK(result.id() == "m-1");
    CHECK(result.status() == 3);
    CHECK(result.error() == "exit status 3: why");
    CHECK(result.stderr_tail() == "why\n");
}

} // namespace
} // namespace taskwire
