#include <common/task_format/format.hpp>

#include <doctest/doctest.h>

using namespace taskwire::tools;
using namespace std::chrono_literals;

namespace {

const std::chrono::system_clock::time_point publish_time{1'000'000s};

} // namespace

TEST_CASE("a new task goes to its queue, persistent and mandatory") {
    message_builder builder({.queue = "mails"});
    const task_message message = builder.build({.body = "a"}, publish_time);
    CHECK(message.method.exchange.empty());
    CHECK(message.method.routing_key == "mails");
    CHECK(message.method.mandatory);
    CHECK_FALSE(message.has_own_route);
    CHECK(message.id.size() == 36);
    CHECK(message.properties.message_id == message.id);
    CHECK(message.properties.timestamp == 1'000'000);
    CHECK(message.properties.delivery_mode == 2);
    CHECK_FALSE(message.properties.headers.has_value());
}

TEST_CASE("a task's own id takes precedence over a generated one, unless it is empty") {
    message_builder by_line({.queue = "q", .id = id_choice::line});
    task_overrides overrides;
    overrides.properties.message_id = "own";
    CHECK(by_line.build({.line = 7, .overrides = &overrides}, publish_time).id == "own");
    overrides.properties.message_id = "";
    CHECK(by_line.build({.line = 7, .overrides = &overrides}, publish_time).id == "7");
    message_builder by_hash({.queue = "q", .id = id_choice::sha256});
    CHECK(by_hash.build({.body = "abc"}, publish_time).id == sha256_hex("abc"));
}

TEST_CASE("overrides apply to one task only") {
    message_builder builder({.exchange = "events", .routing_key = "all"});
    task_overrides overrides;
    overrides.routing_key = "one";
    overrides.properties.type = "t";
    overrides.has_any = true;
    const task_message first = builder.build({.overrides = &overrides}, publish_time);
    CHECK(first.method.exchange == "events");
    CHECK(first.method.routing_key == "one");
    CHECK(first.has_own_route);
    CHECK(first.properties.type == "t");
    const task_message second = builder.build({}, publish_time);
    CHECK(second.method.routing_key == "all");
    CHECK_FALSE(second.properties.type.has_value());
}

TEST_CASE("a delayed task goes to the longest retry queue that fits") {
    message_builder builder({.queue = "q", .start = {.delay = 90s}});
    const task_message message = builder.build({}, publish_time);
    CHECK(message.method.routing_key == "q.retry.60000");
    CHECK(message.has_own_route);
    CHECK(taskwire::table(message.properties.headers.value_or(taskwire::table_view{})) ==
          taskwire::table{{"task-not-before", 1'000'090'000LL}, {"x-death-due-in", 30'000LL}});
}

TEST_CASE("a task's own delay and priority choose its retry queue") {
    message_builder builder({.queue = "q", .start = {.delay = 90s}}, [](auto, auto priority) {
        return is_high_priority(priority) ? retry_priority::high : retry_priority::normal;
    });
    task_overrides overrides;
    overrides.start.delay = 10s;
    overrides.properties.priority = 9;
    overrides.has_any = true;
    CHECK(builder.build({.overrides = &overrides}, publish_time).method.routing_key ==
          "q.retry.high.10000");
    CHECK(builder.build({}, publish_time).method.routing_key == "q.retry.60000");
}
